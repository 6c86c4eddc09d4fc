package io.flotilla.node.admin;

import io.flotilla.node.audit.Audit;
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
import io.grpc.Server;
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
      Audit audit,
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
    b.intercept(new AccessCheck(secret, audit));
    GrpcTls.install(tls, b);
    server = b.build();
  }

  /** The full names of all methods that it serves. */
  public List<String> methodNames() {
    return server.getServices().stream()
        .flatMap(service -> service.getMethods().stream())
        .map(method -> method.getMethodDescriptor().getFullMethodName())
        .toList();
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
}
