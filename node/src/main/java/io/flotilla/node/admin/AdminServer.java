package io.flotilla.node.admin;

import io.flotilla.node.descriptors.ConnectionLimit;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.rpc.ClusterClients;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.LocalNode;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.GrpcTls;
import io.flotilla.node.tls.PortTls;
import io.flotilla.node.work.WorkQueue;
import io.flotilla.proto.peer.CallingNode;
import io.grpc.BindableService;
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
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** gRPC server that hosts the admin service and the node-to-node RPCs on one port. */
public final class AdminServer implements AutoCloseable {

  private final EventLoops loops = new EventLoops(WorkQueue.halfOfCores(), "admin-sockets");
  private final Server server;

  /**
   * Creates a server that is not listening yet. Calls run on the executor, which should use one
   * virtual thread per call.
   */
  public AdminServer(
      InetSocketAddress bind,
      ClusterSecret secret,
      Function<CallingNode, Optional<String>> refusals,
      LocalNode node,
      ClusterClients clients,
      AdminService admin,
      List<BindableService> more,
      ExecutorService executor,
      PortTls tls,
      HeapPlan heap,
      ConnectionLimit connections) {
    // An import message may contain one element of the maximum size that a client can write.
    int elementBytes =
        (int) Math.min(RequestLimits.DEFAULT_MAX_BULK_BYTES, heap.bytes(HeapShare.REQUESTS));
    NettyServerBuilder b =
        NettyServerBuilder.forAddress(bind)
            .bossEventLoopGroup(loops.group())
            .workerEventLoopGroup(loops.group())
            .channelFactory(loops.nodeListener(connections))
            .executor(executor)
            .maxInboundMessageSize(GrpcNodeClient.MAX_MESSAGE_BYTES + elementBytes)
            .addService(admin)
            .addService(new FollowService(admin::cluster, clients, node.imports(), executor))
            .addService(
                new TransactionService(admin::cluster, clients.transactions(), node.transactions()))
            .addService(new NodeRpcService(node, executor));
    more.forEach(b::addService);
    b.intercept(new CallLimit());
    b.intercept(new CallingNodeCheck(refusals)); // These run after the token check.
    if (secret.exists()) {
      b.intercept(new TokenCheck(secret));
    }
    GrpcTls.install(tls, b);
    server = b.build();
  }

  /** Starts listening; fails if the port cannot be bound. */
  public void start() throws IOException {
    try {
      server.start();
    } catch (IOException e) {
      loops.close();
      throw e;
    }
  }

  /** Stops the server, giving in-flight calls a moment to finish. */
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
    } finally {
      loops.close();
    }
  }

  /** Rejects calls without a valid token. */
  private record TokenCheck(ClusterSecret secret) implements ServerInterceptor {
    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      String given = headers.get(GrpcNodeClient.AUTHORIZATION);
      if (!secret.acceptsBearer(given)) {
        secret.recordRejection(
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
