package io.flotilla.node.rpc;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.HostAddresses;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import io.grpc.Status;
import io.grpc.StatusOr;
import io.grpc.netty.NettyChannelBuilder;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Resolves a channel's endpoint through {@link HostAddresses}. gRPC's own resolver keeps an answer
 * for 30 s, and rejects names such as {@code flotilla_a} from Docker Compose.
 */
final class HostNameResolver extends NameResolverProvider {
  private static final String SCHEME = "host";
  private static final NameResolver.Args.Key<Target> TARGET =
      NameResolver.Args.Key.create("target");

  private record Target(Endpoint endpoint, HostAddresses hosts) {}

  static {
    NameResolverRegistry.getDefaultRegistry().register(new HostNameResolver());
  }

  private HostNameResolver() {}

  /** Returns the builder of a channel that uses this resolver. */
  static NettyChannelBuilder channelTo(Endpoint endpoint, HostAddresses hosts) {
    return NettyChannelBuilder.forTarget(SCHEME + ":///node")
        .setNameResolverArg(TARGET, new Target(endpoint, hosts));
  }

  @Override
  protected boolean isAvailable() {
    return true;
  }

  /** Lower than the DNS resolver's priority, so that DNS remains the default scheme. */
  @Override
  protected int priority() {
    return 0;
  }

  @Override
  public String getDefaultScheme() {
    return SCHEME;
  }

  @Override
  public NameResolver newNameResolver(URI target, NameResolver.Args args) {
    Executor executor = args.getOffloadExecutor();
    return new Lookup(
        Objects.requireNonNull(args.getArg(TARGET)), executor == null ? Runnable::run : executor);
  }

  /** Resolver for one channel. */
  private static final class Lookup extends NameResolver {
    private final String host;
    private final int port;
    private final HostAddresses hosts;
    private final Executor executor;
    private final AtomicBoolean resolving = new AtomicBoolean();
    private volatile @org.jspecify.annotations.Nullable Listener2 listener;

    Lookup(Target target, Executor executor) {
      this.host = target.endpoint.host();
      this.port = target.endpoint.port();
      this.hosts = target.hosts;
      this.executor = executor;
    }

    @Override
    public String getServiceAuthority() {
      String hostPort = (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
      return URI.create("//" + hostPort).getHost() != null ? hostPort : "flotilla";
    }

    @Override
    public void start(Listener2 resultListener) {
      listener = resultListener;
      // Calls to a linked node must not wait for a DNS server that is down.
      hosts
          .verified(host)
          .ifPresent(ip ->
              resultListener.onResult(
                  ResolutionResult.newBuilder()
                      .setAddressesOrError(
                          StatusOr.fromValue(
                              List.of(new EquivalentAddressGroup(new InetSocketAddress(ip, port)))))
                      .build()));
      refresh();
    }

    @Override
    public void refresh() {
      // Each call to an unconnected node refreshes. Lookups must not accumulate while DNS hangs.
      if (resolving.compareAndSet(false, true)) {
        executor.execute(this::resolve);
      }
    }

    private void resolve() {
      Listener2 resultListener = listener;
      if (resultListener == null) {
        return;
      }
      ResolutionResult.Builder result = ResolutionResult.newBuilder();
      try {
        List<EquivalentAddressGroup> found = new ArrayList<>();
        for (InetAddress address : hosts.resolve(host)) {
          found.add(new EquivalentAddressGroup(new InetSocketAddress(address, port)));
        }
        result.setAddressesOrError(StatusOr.fromValue(found));
      } catch (UnknownHostException e) {
        result.setAddressesOrError(
            StatusOr.fromStatus(Status.UNAVAILABLE.withDescription("unknown host " + host)));
      }
      resolving.set(false);
      resultListener.onResult(result.build());
    }

    @Override
    public void shutdown() {
      listener = null;
    }
  }
}
