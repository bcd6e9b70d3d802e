package dev.holdfast.spring

import org.springframework.context.ApplicationContext
import org.springframework.context.annotation.EnableAspectJAutoProxy

/** A correct bean for SelfCallsTest, with a default argument, a lazy reference to its proxy and a final caller. */
@EnableAspectJAutoProxy(proxyTargetClass = true)
open class KotlinSelfCalls(private val context: ApplicationContext) : Runnable {
    private val self by lazy { context.getBean(KotlinSelfCalls::class.java) }

    override fun run() {
        listOf(1, 2).forEach { self.step(it) }
        self.step()
        self.onProxy()
    }

    fun onProxy() = step(3)

    @DistributedLock(name = ["'a:' + #p0"])
    open fun step(id: Int = 1) {
        CurrentLock.lease("a:$id")
    }
}
