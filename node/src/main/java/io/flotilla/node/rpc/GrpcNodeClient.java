package io.flotilla.node.rpc;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.HostAddresses;
import io.flotilla.node.metadata.MetadataRpc;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.tls.GrpcTls;
import io.flotilla.node.tls.PortTls;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.AdoptResponse;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.flotilla.proto.nodes.NodeLinkGrpc.NodeLinkBlockingStub;
import io.flotilla.proto.nodes.ProposeRequest;
import io.flotilla.proto.peer.CallingNode;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.AbstractStub;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * gRPC client for other nodes' admin ports. Opens one channel per endpoint on first use and keeps
 * it until the node stops.
 *
 * <p>A channel whose last connection attempt failed rejects calls until it has reconnected. Every
 * call therefore starts a new attempt, and is one of two kinds:
 *
 * <ul>
 *   <li>A {@linkplain #probe probe} fails at once. It is for callers that poll, ask all nodes, or
 *       retry at another node. The methods of {@link MetadataRpc} are probes.
 *   <li>A {@linkplain #request request} first waits for the connection. It is for work that only
 *       this node can do.
 * </ul>
 *
 * <p>Neither is sent twice, so a later rejection cannot hide an unknown outcome.
 *
 * <p>Calls are rare, so nothing is tuned. Futures complete on virtual threads.
 */
public final class GrpcNodeClient implements MetadataRpc, AutoCloseable {
  /**
   * Far above any legitimate message: a bootstrap plan for a thousand nodes is a few hundred KiB.
   */
  public static final int MAX_MESSAGE_BYTES = 16 << 20;

  public static final Metadata.Key<String> AUTHORIZATION =
      Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

  /** The header with a {@link CallingNode}. */
  public static final Metadata.Key<byte[]> CALLING_NODE =
      Metadata.Key.of("flotilla-node-bin", Metadata.BINARY_BYTE_MARSHALLER);

  /** Covers a reconnection, yet reports a dead node long before a deadline of minutes or hours. */
  private static final Duration RECONNECT_WAIT = Duration.ofSeconds(3);

  /** Covers the start of a JVM, and a DNS cache that has not seen the new node yet. */
  private static final Duration START_WAIT = Duration.ofMinutes(1);

  /** A shorter wait is not worth reporting. */
  private static final Duration SILENT_WAIT = Duration.ofSeconds(1);

  private final Supplier<CallingNode> self;
  private final Supplier<@Nullable String> token;
  private final HostAddresses hosts;
  private final ExecutorService executor;
  private final PortTls tls;
  private final Map<Endpoint, NodeChannel> channels = new ConcurrentHashMap<>();

  public GrpcNodeClient(@Nullable String token, ExecutorService executor, PortTls tls) {
    this(() -> token, executor, tls, CallingNode::getDefaultInstance, new HostAddresses());
  }

  /** Creates a client whose calls identify this node. */
  public GrpcNodeClient(
      Supplier<@Nullable String> token,
      ExecutorService executor,
      PortTls tls,
      Supplier<CallingNode> self,
      HostAddresses hosts) {
    this.hosts = hosts;
    this.self = self;
    this.token = token;
    this.tls = tls;
    this.executor = executor;
    hosts.onVerifiedChange(host -> forEachChannel(host, NodeChannel::dropConnection));
    hosts.onLink(host -> forEachChannel(host, NodeChannel::clearFailure));
  }

  private void forEachChannel(String host, Consumer<NodeChannel> action) {
    channels.forEach((to, channel) -> {
      if (to.host().equals(host)) {
        action.accept(channel);
      }
    });
  }

  /** Returns a stub for one call that fails at once if the node is known to be unreachable. */
  public NodeLinkBlockingStub probe(Endpoint admin, Duration timeout) {
    return probe(admin, timeout, NodeLinkGrpc::newBlockingStub);
  }

  /** The same for another service. */
  public <S extends AbstractStub<S>> S probe(
      Endpoint admin, Duration timeout, Function<Channel, S> service) {
    return service
        .apply(channel(admin).connect())
        .withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Waits for a node that is reconnecting, within the timeout, and returns a stub for one call. */
  public NodeLinkBlockingStub request(Endpoint admin, Duration timeout) {
    NodeLinkBlockingStub stub = probe(admin, timeout);
    channel(admin)
        .awaitReconnection(
            Collections.min(List.of(RECONNECT_WAIT, RpcHandlers.timeout(timeout).dividedBy(2))));
    return stub;
  }

  /**
   * Like {@link #request}, for a node that may still be starting. The wait takes at most half of
   * the calling operator's time, and precedes the timeout.
   *
   * @param onWait runs if the node cannot be reached right away
   */
  public NodeLinkBlockingStub requestWhenStarted(
      Endpoint admin, Duration timeout, Runnable onWait) {
    awaitStart(admin, onWait);
    return probe(admin, RpcHandlers.downstreamTimeout(timeout));
  }

  /** Performs only the wait of {@link #requestWhenStarted}. The next call reports a failure. */
  public void awaitStart(Endpoint admin, Runnable onWait) {
    RetryBudget budget =
        new RetryBudget(RpcHandlers.timeout(START_WAIT.multipliedBy(2)).dividedBy(2));
    // An earlier connection may lead to another node, which has reused this name's old IP address.
    channel(admin).dropConnection();
    if (!channel(admin).await(Collections.min(List.of(SILENT_WAIT, budget.remaining())))) {
      onWait.run();
      boolean unused = channel(admin).await(budget.remaining());
    }
  }

  /** Completes with whether the port responds, even with a rejection. Does not block. */
  public CompletableFuture<Boolean> ping(Endpoint admin, Duration timeout) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            var unused =
                probe(admin, timeout, AdminGrpc::newBlockingStub)
                    .identify(IdentifyRequest.getDefaultInstance());
            return true;
          } catch (StatusRuntimeException e) {
            Status.Code code = e.getStatus().getCode();
            return code != Status.Code.UNAVAILABLE && code != Status.Code.DEADLINE_EXCEEDED;
          }
        },
        executor);
  }

  private NodeChannel channel(Endpoint to) {
    return channels.computeIfAbsent(to, any -> new NodeChannel(open(to)));
  }

  private ManagedChannel open(Endpoint to) {
    NettyChannelBuilder channel = HostNameResolver.channelTo(to, hosts).usePlaintext();
    GrpcTls.install(tls, channel);
    return channel
        .maxInboundMessageSize(MAX_MESSAGE_BYTES)
        .executor(executor)
        .intercept(new WithHeaders(token, self))
        .build();
  }

  @Override
  public CompletableFuture<Greeting> greet(Endpoint admin, GreetRequest request, Duration timeout) {
    return call(admin, NodeLinkGrpc.getGreetMethod(), request, timeout);
  }

  @Override
  public CompletableFuture<AdoptResponse> adopt(
      Endpoint admin, AdoptRequest request, Duration timeout) {
    return call(admin, NodeLinkGrpc.getAdoptMethod(), request, timeout);
  }

  @Override
  public CompletableFuture<MetadataVerdict> propose(
      Endpoint admin, MetadataEntry entry, Duration timeout) {
    return call(
        admin,
        NodeLinkGrpc.getProposeMethod(),
        ProposeRequest.newBuilder().setEntry(entry).build(),
        timeout);
  }

  private <Q, R> CompletableFuture<R> call(
      Endpoint to, MethodDescriptor<Q, R> method, Q request, Duration timeout) {
    CompletableFuture<R> response = new CompletableFuture<>();
    CallOptions options =
        CallOptions.DEFAULT.withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS);
    ClientCalls.asyncUnaryCall(
        channel(to).connect().newCall(method, options),
        request,
        new io.grpc.stub.StreamObserver<R>() {
          @Override
          public void onNext(R value) {
            response.complete(value);
          }

          @Override
          public void onError(Throwable e) {
            response.completeExceptionally(RpcErrors.ofCall(e));
          }

          @Override
          public void onCompleted() {
            // The value was already delivered to onNext.
          }
        });
    return response;
  }

  @Override
  public void close() {
    channels.values().forEach(NodeChannel::close);
  }

  private record WithHeaders(Supplier<@Nullable String> token, Supplier<CallingNode> self)
      implements ClientInterceptor {
    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(
        MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
      return new ForwardingClientCall.SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void start(Listener<R> listener, Metadata headers) {
          String current = token.get();
          if (current != null) {
            headers.put(AUTHORIZATION, "Bearer " + current);
          }
          headers.put(CALLING_NODE, self.get().toByteArray());
          super.start(listener, headers);
        }
      };
    }
  }
}
