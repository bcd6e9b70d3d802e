package dev.holdfast.spring

import dev.holdfast.lock.LeaseLostException
import dev.holdfast.lock.LockClient
import dev.holdfast.lock.LockProviders
import dev.holdfast.lock.LockRequest
import java.io.IOException
import java.time.Duration
import java.util.UUID
import java.util.function.Supplier
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeout
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.springframework.context.annotation.AnnotationConfigApplicationContext
import org.springframework.transaction.annotation.EnableTransactionManagement
import org.springframework.transaction.annotation.Transactional

/** Tests suspending functions. CoroutinesTest runs each public function on a new instance. */
class CoroutineCases : AutoCloseable {
    @EnableTransactionManagement
    open class Service {
        @DistributedLock(name = ["'sku:' + #sku"], waitUpTo = "1h", onCancel = "cancel")
        open suspend fun <T> locked(sku: Int, work: suspend () -> T): T = work()

        @DistributedLock(name = ["sku:1"], shared = true, waitUpTo = "1h")
        open suspend fun <T> reading(work: suspend () -> T): T = work()

        @DistributedLock(name = ["sku:1"])
        open fun blocking() = 1

        @DistributedLock(name = ["'sku:' + #sku"], skipIfBusy = true)
        open suspend fun nameOrNull(sku: Int): String? = CurrentLock.lease().name()

        @DistributedLock(name = ["sku:1"], skipIfBusy = true)
        open suspend fun job(work: () -> Unit) = work()

        @DistributedLock(name = ["sku:1"], maxHold = "1s")
        open suspend fun limited(work: suspend () -> Unit) = work()

        @DistributedLock(name = ["sku:1"])
        open suspend fun finishing(work: suspend () -> Unit) = work()

        @Transactional
        @DistributedLock(name = ["sku:1"])
        open suspend fun transactional(work: suspend () -> Unit) = work()

        @Transactional
        open suspend fun withoutLock(work: suspend () -> Unit) = work()
    }

    open class SkippedValue {
        @DistributedLock(name = ["x"], skipIfBusy = true)
        open suspend fun run(): String = ""
    }

    open class SuspendingFlow {
        @DistributedLock(name = ["x"])
        open suspend fun run(): Flow<Int> = flowOf(1)
    }

    open class PlainFlow {
        @DistributedLock(name = ["x"])
        open fun run(): Flow<Int> = flowOf(1)
    }

    private val client = LockProviders.open("memory://${UUID.randomUUID()}")
    private val context = start(Service::class.java)
    private val service = context.getBean(Service::class.java)
    private val sku = LockRequest.of("sku:1")

    private fun start(bean: Class<*>) = AnnotationConfigApplicationContext().apply {
        registerBean(LockClient::class.java, Supplier { client })
        // These Java classes are package-private.
        register(Class.forName("dev.holdfast.spring.LockAnnotationConfiguration"))
        register(Class.forName("dev.holdfast.spring.ManualTransactions"), CoroutineLocks::class.java, bean)
        refresh()
    }

    private fun test(body: suspend CoroutineScope.() -> Unit) = runBlocking { withTimeout(60_000, body) }

    override fun close() = context.close()

    fun theCoroutineKeepsItsDispatcherAndHasItsLeaseOnEveryThread() = test {
        val caller = Thread.currentThread()
        val lease = service.locked(1) {
            val lease = CurrentLock.lease()
            assertThat(Thread.currentThread()).isSameAs(caller)
            withContext(Dispatchers.IO) { assertThat(CurrentLock.lease()).isSameAs(lease) }
            assertThat(lease.isHeld).isTrue()
            lease
        }
        assertThat(lease.name()).isEqualTo("sku:1")
        assertThat(client.tryAcquire(sku)).isPresent()
        assertThatThrownBy { CurrentLock.lease() }.isInstanceOf(IllegalStateException::class.java)
    }

    fun coroutinesOfOneThreadExcludeEachOther() = test {
        var count = 0
        List(20) { launch { service.locked(1) { count = count.also { yield() } + 1 } } }.forEach { it.join() }
        assertThat(count).isEqualTo(20)
    }

    fun nestedCallsReenter() = test {
        service.locked(1) {
            val outer = CurrentLock.lease()
            service.locked(2) {
                assertThat(CurrentLock.lease().name()).isEqualTo("sku:2")
                assertThat(service.locked(1) { CurrentLock.lease() }).isSameAs(outer)
            }
            assertThat(CurrentLock.lease()).isSameAs(outer)
        }
    }

    fun readersShareTheLockAndCannotUpgrade() = test {
        client.acquire(sku.shared()).use {
            service.reading {
                assertThat(CurrentLock.lease().isShared).isTrue()
                assertThat(service.reading { CurrentLock.lease() }).isSameAs(CurrentLock.lease())
                assertThat(runCatching { service.locked(1) {} }.exceptionOrNull()).hasMessageContaining("cannot upgrade")
                withContext(Dispatchers.IO) {
                    assertThatThrownBy { service.blocking() }.hasMessageContaining("cannot upgrade")
                }
            }
        }
        assertThat(service.locked(1) { service.reading { CurrentLock.lease().isShared } }).isFalse()
    }

    fun aCheckedExceptionReachesTheCaller() = test {
        assertThat(runCatching { service.locked(1) { throw IOException() } }.exceptionOrNull())
            .isInstanceOf(IOException::class.java)
        assertThat(client.tryAcquire(sku)).isPresent()
    }

    fun aBusyLockSkips() = test {
        assertThat(service.nameOrNull(1)).isEqualTo("sku:1")
        client.acquire(sku).use {
            assertThat(service.nameOrNull(1)).isNull()
            service.job { throw AssertionError("The job was not skipped") }
        }
    }

    fun aCancellationAsTheGrantArrivesLeavesNothingHeld() = test {
        for (dispatcher in listOf(Dispatchers.Default, Dispatchers.Unconfined)) {
            repeat(300) { round ->
                val busy = client.acquire(sku)
                val call = launch(dispatcher, CoroutineStart.UNDISPATCHED) { service.locked(1) { awaitCancellation() } }
                busy.close()
                repeat(round * 20) { Thread.onSpinWait() }
                call.cancelAndJoin()
            }
        }
        assertThat(client.acquire(sku).isHeld).isTrue()
    }

    fun aFinallyBlockRunsUnderTheLockAfterACancellation() = test {
        val started = CompletableDeferred<Unit>()
        val cleaning = CompletableDeferred<Unit>()
        val finish = CompletableDeferred<Unit>()
        val call = launch(Dispatchers.Default) {
            service.transactional {
                try {
                    started.complete(Unit)
                    awaitCancellation()
                } finally {
                    cleaning.complete(Unit)
                    withContext(NonCancellable) { finish.await() }
                }
            }
        }
        started.await()
        call.cancelAndJoin()
        cleaning.await()
        assertThat(client.tryAcquire(sku.waitUpTo(Duration.ofMillis(200)))).isEmpty()
        finish.complete(Unit)
        assertThat(client.acquire(sku).isHeld).isTrue()
    }

    fun aStartedFunctionCanFinishAfterACancellation() = test {
        val started = CompletableDeferred<Unit>()
        val finish = CompletableDeferred<Unit>()
        val heldAtTheEnd = CompletableDeferred<Boolean>()
        val call = launch(Dispatchers.Default) {
            service.finishing {
                started.complete(Unit)
                finish.await()
                heldAtTheEnd.complete(CurrentLock.lease().isHeld)
            }
        }
        started.await()
        call.cancelAndJoin()
        assertThat(client.tryAcquire(sku.waitUpTo(Duration.ofMillis(200)))).isEmpty()
        finish.complete(Unit)
        assertThat(heldAtTheEnd.await()).isTrue()
        assertThat(client.acquire(sku).isHeld).isTrue()
    }

    fun aLostLeaseCancelsTheCoroutine() = test {
        val cancelled = CompletableDeferred<Unit>()
        val outcome = runCatching {
            service.limited {
                try {
                    awaitCancellation()
                } finally {
                    cancelled.complete(Unit)
                }
            }
        }
        assertThat(outcome.exceptionOrNull()).isInstanceOf(LeaseLostException::class.java)
        cancelled.await()
    }

    fun aLossThatTheReleaseFindsFailsTheCall() = test {
        val outcome = runCatching { service.locked(1) { client.revoke("sku:1", CurrentLock.lease().id()) } }
        assertThat(outcome.exceptionOrNull())
            .isInstanceOfSatisfying(LeaseLostException::class.java) { assertThat(it.isRolledBack).isFalse() }
    }

    fun theCallersTransactionKeepsTheLockOfTheRecipe() = test {
        service.withoutLock {
            val lease = context.getBean(CoroutineLocks::class.java).withLock("sku:1") { it }
            assertThat(client.tryAcquire(sku.waitUpTo(Duration.ofMillis(50)))).isEmpty()
            assertThat(lease.isHeld).isTrue()
        }
        assertThat(client.tryAcquire(sku)).isPresent()
    }

    fun callCanReturnNull() {
        val result: String? = client.call<String?, RuntimeException>(sku) { null }
        assertThat(result).isNull()
    }

    fun startupRefusesResultsThatCannotBeLocked() {
        assertThatThrownBy { start(SkippedValue::class.java) }.hasMessageContaining("return Unit or a nullable type")
        assertThatThrownBy { start(SuspendingFlow::class.java) }.hasMessageContaining("returns a Flow")
        assertThatThrownBy { start(PlainFlow::class.java) }.hasMessageContaining("return a Mono or a Flux")
    }
}
