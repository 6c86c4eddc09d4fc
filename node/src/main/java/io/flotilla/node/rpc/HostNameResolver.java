package io.flotilla.node.rpc;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import io.grpc.Status;
import io.grpc.StatusOr;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;

/**
 * Resolves host names that gRPC rejects but the OS accepts, such as {@code flotilla_a} from Docker
 * Compose. Names are resolved again after each lost connection.
 */
final class HostNameResolver extends NameResolverProvider {
  private static final String SCHEME = "host";

  static {
    NameResolverRegistry.getDefaultRegistry().register(new HostNameResolver());
  }

  private HostNameResolver() {}

  /** Returns the gRPC target string for the endpoint. */
  static String target(Endpoint endpoint) {
    String host = endpoint.host();
    String hostPort = (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + endpoint.port();
    return URI.create("//" + hostPort).getHost() != null ? hostPort : SCHEME + ":///" + hostPort;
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
    String hostPort = target.getPath().substring(1);
    int colon = hostPort.lastIndexOf(':');
    Executor executor = args.getOffloadExecutor();
    return new Lookup(
        hostPort.substring(0, colon),
        Integer.parseInt(hostPort.substring(colon + 1)),
        executor == null ? Runnable::run : executor);
  }

  /** Resolver for one channel. */
  private static final class Lookup extends NameResolver {
    private final String host;
    private final int port;
    private final Executor executor;
    private volatile @org.jspecify.annotations.Nullable Listener2 listener;

    Lookup(String host, int port, Executor executor) {
      this.host = host;
      this.port = port;
      this.executor = executor;
    }

    @Override
    public String getServiceAuthority() {
      return "flotilla";
    }

    @Override
    public void start(Listener2 resultListener) {
      listener = resultListener;
      refresh();
    }

    @Override
    public void refresh() {
      executor.execute(this::resolve);
    }

    private void resolve() {
      Listener2 resultListener = listener;
      if (resultListener == null) {
        return;
      }
      ResolutionResult.Builder result = ResolutionResult.newBuilder();
      try {
        List<EquivalentAddressGroup> found = new ArrayList<>();
        for (InetAddress address : InetAddress.getAllByName(host)) {
          found.add(new EquivalentAddressGroup(new InetSocketAddress(address, port)));
        }
        result.setAddressesOrError(StatusOr.fromValue(found));
      } catch (UnknownHostException e) {
        result.setAddressesOrError(
            StatusOr.fromStatus(Status.UNAVAILABLE.withDescription("unknown host " + host)));
      }
      resultListener.onResult(result.build());
    }

    @Override
    public void shutdown() {
      listener = null;
    }
  }
}
