package shop

import dev.holdfast.lock.LockProviders
import dev.holdfast.lock.LockRequest
import kotlinx.coroutines.*

/** Runs the coroutines of docs/frameworks.md on one thread, and prints what FrameworksIT checks. */
fun main() = runBlocking {
    LockProviders.open("memory:").use { locks ->
        val request = LockRequest.of("sku:42").reentrant()

        var sold = 0
        List(20) { launch { locks.withLock(request) { val read = sold; delay(1); sold = read + 1 } } }.joinAll()
        println("sold $sold")

        val owner = Any()
        val reentered = locks.withLock(request, owner) { outer -> locks.withLock(request, owner) { it.token() == outer.token() } }
        println("reentered $reentered")

        val stillHeld = (1..200).count {
            runCatching { locks.withLock(request) { error("the body fails") } }
            locks.inspect(request.name()).flatMap { it.holder() }.isPresent
        }
        println("held after a failure $stillHeld times")

        val started = CompletableDeferred<Unit>()
        val holder = launch {
            locks.withLock(request) { lease ->
                try {
                    started.complete(Unit)
                    awaitCancellation()
                } finally {
                    // Gives a premature release the time to happen.
                    withContext(NonCancellable) { delay(500) }
                    println("held during cleanup ${lease.isHeld}")
                }
            }
        }
        started.await()
        holder.cancelAndJoin()
        locks.withLock(request) { println("free after cancellation") }
    }
}
