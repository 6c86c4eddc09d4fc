package io.flotilla.node.raft;

import io.flotilla.node.tls.ClusterSecret;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import org.apache.ratis.thirdparty.io.grpc.Grpc;
import org.apache.ratis.thirdparty.io.grpc.InternalConfigurator;
import org.apache.ratis.thirdparty.io.grpc.InternalConfiguratorRegistry;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.stub.MetadataUtils;

/**
 * The {@link ClusterSecret} on Ratis' own gRPC: each call carries a proof in a header. There is no
 * handshake in which to put a challenge, so the proof is always the same.
 *
 * <p>Ratis lets us have a hand in its server, but not in its channels. Those are reached by the
 * hook that its copy of gRPC has for all channels of a process; a process is one node.
 */
final class GrpcProof implements ServerInterceptor {
  private static final Metadata.Key<byte[]> HEADER =
      Metadata.Key.of("flotilla-proof-bin", Metadata.BINARY_BYTE_MARSHALLER);
  private static final byte[] STATEMENT =
      "flotilla raft over grpc".getBytes(StandardCharsets.US_ASCII);

  /** What new channels of this process prove. */
  private static volatile ClusterSecret ofProcess = ClusterSecret.NONE;

  static {
    InternalConfiguratorRegistry.setConfigurators(
        List.of(
            new InternalConfigurator() {
              @Override
              public void configureChannelBuilder(ManagedChannelBuilder<?> channel) {
                ClusterSecret own = ofProcess;
                if (own.exists()) {
                  Metadata headers = new Metadata();
                  headers.put(HEADER, own.proof(STATEMENT));
                  channel.intercept(MetadataUtils.newAttachHeadersInterceptor(headers));
                }
              }
            }));
  }

  private final ClusterSecret secret;

  private GrpcProof(ClusterSecret secret) {
    this.secret = secret;
  }

  /** Has new channels prove this secret; the parameters of a server that asks for it. */
  static Parameters install(ClusterSecret secret) {
    ofProcess = secret;
    Parameters parameters = new Parameters();
    if (secret.exists()) {
      GrpcConfigKeys.Server.setServicesCustomizer(
          parameters, (server, services) -> server.intercept(new GrpcProof(secret)));
    }
    return parameters;
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    byte[] given = headers.get(HEADER);
    if (given != null && secret.isProof(given, STATEMENT)) {
      return next.startCall(call, headers);
    }
    if (secret.isRequired()) {
      call.close(refusal(call), new Metadata());
      return new ServerCall.Listener<>() {};
    }
    // A stream may last until a proof is required. Ratis' threads write to its call, so it is ended
    // by a failure, not closed.
    return new SimpleForwardingServerCallListener<>(next.startCall(call, headers)) {
      @Override
      public void onMessage(Q message) {
        if (secret.isRequired()) {
          throw refusal(call).asRuntimeException();
        }
        super.onMessage(message);
      }
    };
  }

  private Status refusal(ServerCall<?, ?> call) {
    secret.refused(
        "a call of Raft from " + call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR));
    return Status.UNAUTHENTICATED.withDescription(
        "no proof of the cluster's secret: see admin.token-file");
  }
}
