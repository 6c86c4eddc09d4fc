package io.flotilla.node.admin;

import io.flotilla.node.resp.Intake;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.GrpcTls;
import io.flotilla.node.tls.PortTls;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;

/** The gRPC listener: the operator's service and the calls of other nodes on one port. */
public final class AdminServer implements AutoCloseable {
  /** An import may bring one element as long as a client may write it. */
  private static final int ELEMENT_BYTES =
      (int)
          Math.min(
              RequestLimits.DEFAULT_MAX_BULK_BYTES,
              Intake.forHeap(Runtime.getRuntime().maxMemory()).maxBytes());

  private final Server server;

  /**
   * A server that is not listening yet; calls run on the executor, which should give each a virtual
   * thread.
   */
  public AdminServer(
      InetSocketAddress bind,
      ClusterSecret secret,
      LocalNode node,
      AdminService admin,
      ExecutorService executor,
      PortTls tls) {
    NettyServerBuilder b =
        NettyServerBuilder.forAddress(bind)
            .executor(executor)
            .maxInboundMessageSize(GrpcLinks.MAX_MESSAGE_BYTES + ELEMENT_BYTES)
            .addService(admin)
            .addService(new NodeLinkService(node, executor));
    if (secret.exists()) {
      b.intercept(new TokenCheck(secret));
    }
    GrpcTls.install(tls, b);
    server = b.build();
  }

  /** Begins to listen; fails if the port cannot be had. */
  public void start() throws IOException {
    server.start();
  }

  /** Ends the listener; calls under way have a moment to end. */
  @Override
  public void close() {
    server.shutdown();
    try {
      if (!server.awaitTermination(1, TimeUnit.SECONDS)) {
        server.shutdownNow();
      }
    } catch (InterruptedException e) {
      server.shutdownNow();
      Thread.currentThread().interrupt();
    }
  }

  /** Refuses calls without the token; compares in a time that does not tell where they differ. */
  private record TokenCheck(ClusterSecret secret) implements ServerInterceptor {
    private boolean takes(byte[] given) {
      return secret.tokens().stream()
          .anyMatch(token ->
              MessageDigest.isEqual(("Bearer " + token).getBytes(StandardCharsets.UTF_8), given));
    }

    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      String given = headers.get(GrpcLinks.AUTHORIZATION);
      if (given == null || !takes(given.getBytes(StandardCharsets.UTF_8))) {
        secret.refused(
            "an admin call from " + call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR));
        call.close(
            Status.UNAUTHENTICATED.withDescription(
                "the admin token is "
                    + (given == null ? "missing" : "wrong")
                    + ": see admin.token-file"),
            new Metadata());
        return new ServerCall.Listener<>() {};
      }
      return next.startCall(call, headers);
    }
  }
}
