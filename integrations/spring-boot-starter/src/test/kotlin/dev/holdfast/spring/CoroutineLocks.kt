package dev.holdfast.spring

import dev.holdfast.lock.Lease
import org.springframework.stereotype.Component

@Component
open class CoroutineLocks {
    @DistributedLock(name = ["#p0"], onCancel = "finish")
    open suspend fun <T> withLock(name: String, work: suspend (Lease) -> T): T = work(CurrentLock.lease())
}
