package io.flotilla.node.raft.transport;

import io.flotilla.node.tls.ClusterSecret;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.Channel;
import org.apache.ratis.thirdparty.io.grpc.ClientCall;
import org.apache.ratis.thirdparty.io.grpc.ClientInterceptor;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import org.apache.ratis.thirdparty.io.grpc.Grpc;
import org.apache.ratis.thirdparty.io.grpc.InternalConfigurator;
import org.apache.ratis.thirdparty.io.grpc.InternalConfiguratorRegistry;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.stub.MetadataUtils;

/**
 * Authenticates Ratis's gRPC calls with the {@link ClusterSecret}: each call carries a proof in a
 * header. There is no handshake to carry a challenge, so the proof is constant.
 *
 * <p>Ratis allows customizing its server but not its channels. Those are configured through the
 * process-wide hook of its shaded gRPC; a process runs one node.
 */
public final class GrpcAuthentication implements ServerInterceptor {
  private static final Metadata.Key<byte[]> HEADER =
      Metadata.Key.of("flotilla-proof-bin", Metadata.BINARY_BYTE_MARSHALLER);
  private static final byte[] STATEMENT =
      "flotilla raft over grpc".getBytes(StandardCharsets.US_ASCII);

  /** The secret used by new channels of this process. */
  private static volatile ClusterSecret processSecret = ClusterSecret.NONE;

  static {
    InternalConfiguratorRegistry.setConfigurators(
        List.of(
            new InternalConfigurator() {
              @Override
              public void configureChannelBuilder(ManagedChannelBuilder<?> channel) {
                ClusterSecret own = processSecret;
                if (own.exists()) {
                  channel.intercept(new WithProof(own));
                }
              }
            }));
  }

  private final ClusterSecret secret;

  private GrpcAuthentication(ClusterSecret secret) {
    this.secret = secret;
  }

  /** Makes new channels authenticate with this secret, and returns the check for a server. */
  public static GrpcAuthentication install(ClusterSecret secret) {
    processSecret = secret;
    return new GrpcAuthentication(secret);
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    byte[] given = headers.get(HEADER);
    if (given != null && secret.verify(given, STATEMENT)) {
      return next.startCall(call, headers);
    }
    if (secret.isRequired()) {
      call.close(rejection(call), new Metadata());
      return new ServerCall.Listener<>() {};
    }
    // A stream may still be open when authentication becomes required. Ratis's threads write to its
    // call, so fail it instead of closing it.
    return new SimpleForwardingServerCallListener<>(next.startCall(call, headers)) {
      @Override
      public void onMessage(Q message) {
        if (secret.isRequired()) {
          throw rejection(call).asRuntimeException();
        }
        super.onMessage(message);
      }
    };
  }

  private Status rejection(ServerCall<?, ?> call) {
    secret.recordRejection(
        "a Raft RPC from " + call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR));
    return Status.UNAUTHENTICATED.withDescription(
        "no proof of the cluster secret: see admin.token-file");
  }

  /** Computes the proof for each call, because the token can change while a channel is open. */
  private record WithProof(ClusterSecret secret) implements ClientInterceptor {
    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(
        MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
      Metadata headers = new Metadata();
      headers.put(HEADER, secret.proof(STATEMENT));
      return MetadataUtils.newAttachHeadersInterceptor(headers)
          .interceptCall(method, options, next);
    }
  }
}
