package io.flotilla.node.rpc;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.MetadataRpc;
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
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.flotilla.proto.nodes.ProposeRequest;
import io.flotilla.proto.peer.CallingNode;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ConnectivityState;
import io.grpc.ForwardingClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * gRPC client for other nodes' admin ports. Opens one channel per endpoint on first use and keeps
 * it until the node stops.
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

  private final Supplier<CallingNode> self;
  private final @Nullable String token;
  private final ExecutorService executor;
  private final PortTls tls;
  private final Map<Endpoint, ManagedChannel> channels = new ConcurrentHashMap<>();

  public GrpcNodeClient(@Nullable String token, ExecutorService executor, PortTls tls) {
    this(token, executor, tls, CallingNode::getDefaultInstance);
  }

  /** Creates a client whose calls identify this node. */
  public GrpcNodeClient(
      @Nullable String token, ExecutorService executor, PortTls tls, Supplier<CallingNode> self) {
    this.self = self;
    this.token = token;
    this.tls = tls;
    this.executor = executor;
  }

  /** Sends an import batch to a shard's leader. */
  LoadResponse load(Endpoint admin, LoadRequest request, Duration timeout) {
    resetBackoff(admin);
    return node(admin, timeout).load(request);
  }

  /** Reconnects immediately to a node that was down, because gRPC's backoff grows to minutes. */
  public void resetBackoff(Endpoint admin) {
    ManagedChannel channel = channel(admin);
    if (channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
      channel.resetConnectBackoff();
    }
  }

  /** Completes with whether the port responds, even with a rejection. Does not block. */
  public CompletableFuture<Boolean> ping(Endpoint admin, Duration timeout) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            resetBackoff(admin);
            var unused = admin(admin, timeout).identify(IdentifyRequest.getDefaultInstance());
            return true;
          } catch (StatusRuntimeException e) {
            Status.Code code = e.getStatus().getCode();
            return code != Status.Code.UNAVAILABLE && code != Status.Code.DEADLINE_EXCEEDED;
          }
        },
        executor);
  }

  public ManagedChannel channel(Endpoint to) {
    return channels.computeIfAbsent(to, this::open);
  }

  private ManagedChannel open(Endpoint to) {
    NettyChannelBuilder channel =
        NettyChannelBuilder.forTarget(HostNameResolver.target(to)).usePlaintext();
    GrpcTls.install(tls, channel);
    return channel
        .maxInboundMessageSize(MAX_MESSAGE_BYTES)
        .executor(executor)
        .intercept(new WithHeaders(token, self))
        .build();
  }

  public NodeLinkGrpc.NodeLinkBlockingStub node(Endpoint admin, Duration timeout) {
    return NodeLinkGrpc.newBlockingStub(channel(admin))
        .withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS);
  }

  public AdminGrpc.AdminBlockingStub admin(Endpoint admin, Duration timeout) {
    return AdminGrpc.newBlockingStub(channel(admin))
        .withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS);
  }

  @Override
  public CompletableFuture<Greeting> greet(Endpoint admin, GreetRequest request, Duration timeout) {
    resetBackoff(admin);
    return call(admin, NodeLinkGrpc.getGreetMethod(), request, timeout);
  }

  /**
   * Greets a node that may have just started. Waits for the connection, because a channel whose
   * last attempt failed rejects other calls until it has reconnected.
   */
  public Greeting greetWhenConnected(Endpoint admin, Duration timeout) {
    resetBackoff(admin);
    return node(admin, timeout).withWaitForReady().greet(GreetRequest.getDefaultInstance());
  }

  @Override
  public CompletableFuture<AdoptResponse> adopt(
      Endpoint admin, AdoptRequest request, Duration timeout) {
    return call(admin, NodeLinkGrpc.getAdoptMethod(), request, timeout);
  }

  @Override
  public CompletableFuture<MetadataVerdict> propose(
      Endpoint admin, MetadataEntry entry, Duration timeout) {
    resetBackoff(admin);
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
        channel(to).newCall(method, options),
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
    channels.values().forEach(ManagedChannel::shutdownNow);
  }

  private record WithHeaders(@Nullable String token, Supplier<CallingNode> self)
      implements ClientInterceptor {
    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(
        MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
      return new ForwardingClientCall.SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void start(Listener<R> listener, Metadata headers) {
          if (token != null) {
            headers.put(AUTHORIZATION, "Bearer " + token);
          }
          headers.put(CALLING_NODE, self.get().toByteArray());
          super.start(listener, headers);
        }
      };
    }
  }
}
