package io.flotilla.chaos.cluster;

import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.flotilla.proto.nodes.NodeLinkGrpc.NodeLinkBlockingStub;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.AbstractStub;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Supplier;

/** Admin RPC client for a cluster whose nodes may be down. */
final class AdminRpcClient implements AutoCloseable {
  private static final Metadata.Key<String> AUTHORIZATION =
      Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

  private final IntFunction<String> endpoint;
  private final String token;
  private final Map<Integer, ManagedChannel> channels = new ConcurrentHashMap<>();
  private volatile String lastFailure = "no request was sent";

  /**
   * @param endpoint returns each node's {@code host:port}
   * @param token the admin token; empty if none is required
   */
  AdminRpcClient(IntFunction<String> endpoint, String token) {
    this.endpoint = endpoint;
    this.token = token;
  }

  /** Calls the nodes in order until one responds; empty if none does. */
  <T> Optional<T> tryCall(int[] nodes, Duration timeout, Function<AdminBlockingStub, T> call) {
    for (int node : nodes) {
      Optional<T> response =
          attempt(
              node, () -> call.apply(configure(AdminGrpc.newBlockingStub(channel(node)), timeout)));
      if (response.isPresent()) {
        return response;
      }
    }
    return Optional.empty();
  }

  /** Calls a node's node-to-node service; empty if the call fails. */
  <T> Optional<T> tryNodeCall(int node, Duration timeout, Function<NodeLinkBlockingStub, T> call) {
    return attempt(
        node, () -> call.apply(configure(NodeLinkGrpc.newBlockingStub(channel(node)), timeout)));
  }

  private <T> Optional<T> attempt(int node, Supplier<T> call) {
    try {
      return Optional.of(call.get());
    } catch (StatusRuntimeException e) {
      lastFailure = Cluster.nameOf(node) + ": " + e.getStatus();
      // Otherwise calls keep failing for a while after the node has started.
      channel(node).resetConnectBackoff();
      return Optional.empty();
    }
  }

  /** Returns the status of the last failed call. */
  String lastFailure() {
    return lastFailure;
  }

  private ManagedChannel channel(int node) {
    return channels.computeIfAbsent(
        node,
        n ->
            Grpc.newChannelBuilder(endpoint.apply(n), InsecureChannelCredentials.create()).build());
  }

  private <S extends AbstractStub<S>> S configure(S stub, Duration timeout) {
    S configured = stub;
    if (!token.isEmpty()) {
      Metadata headers = new Metadata();
      headers.put(AUTHORIZATION, "Bearer " + token);
      configured = configured.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
    }
    return configured.withDeadlineAfter(timeout.toMillis(), TimeUnit.MILLISECONDS);
  }

  @Override
  public void close() {
    channels.values().forEach(ManagedChannel::shutdownNow);
  }
}
