package dev.holdfast.spring

import kotlinx.coroutines.yield
import org.springframework.beans.factory.annotation.Qualifier
import org.springframework.scheduling.annotation.Scheduled

/** A job for TickShapesTest. */
open class SuspendingJob(@param:Qualifier("action") private val action: Runnable) {
    @Scheduled(cron = "0 0 * * * *", zone = "UTC")
    @DistributedLock(name = ["job"], skipIfBusy = true)
    open suspend fun run() {
        yield()
        action.run()
    }
}
