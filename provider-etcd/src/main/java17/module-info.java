/** Provides locks on an etcd cluster. */
@SuppressWarnings("requires-transitive-automatic") // jetcd has no module descriptor.
module dev.holdfast.lock.etcd {
    requires transitive dev.holdfast.lock;
    requires transitive jetcd.core;
    requires io.grpc;
    requires io.grpc.netty;
    requires io.netty.common;
    requires io.netty.handler;
    requires io.netty.transport;
    requires jetcd.common;

    // jetcd and gRPC are automatic modules, which cannot declare that they need these.
    requires com.google.common;
    requires dev.failsafe.core;
    requires io.netty.codec.http2;
    requires io.netty.handler.proxy;
    requires io.vertx.core;
    requires java.logging;
    requires jdk.unsupported;
    requires org.slf4j;

    exports dev.holdfast.lock.etcd;

    provides dev.holdfast.lock.spi.LockProvider with
            dev.holdfast.lock.etcd.EtcdLockProvider;
}
