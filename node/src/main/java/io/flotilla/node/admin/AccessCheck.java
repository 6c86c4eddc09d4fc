package io.flotilla.node.admin;

import io.flotilla.node.audit.Audit;
import io.flotilla.node.audit.AuditRecord;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.tls.Caller;
import io.flotilla.node.tls.ClusterSecret;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** Rejects a call unless its token has the method's role, and audits the calls of operators. */
record AccessCheck(ClusterSecret secret, Audit audit) implements ServerInterceptor {
  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    String given = headers.get(GrpcNodeClient.AUTHORIZATION);
    Caller caller = secret.callerOf(given).orElse(null);
    if (caller == null) {
      secret.recordRejection("an admin call from " + addressOf(call));
      String problem = given == null ? "missing" : "wrong";
      return reject(
          new AuditedCall<>(call, "", audit),
          Status.UNAUTHENTICATED.withDescription(
              "the admin token is " + problem + ": see admin.token-file"));
    }
    Caller.Role needed =
        headers.containsKey(GrpcNodeClient.CALLING_NODE)
            ? Caller.Role.NODE
            : AdminMethods.roleFor(call.getMethodDescriptor());
    if (!caller.has(needed)) {
      return reject(
          new AuditedCall<>(call, caller.name(), audit),
          Status.PERMISSION_DENIED.withDescription(
              needed == Caller.Role.NODE
                  ? "only nodes may make this call"
                  : "this needs an operator's token, and " + caller.name() + " is a viewer"));
    }
    if (!AdminMethods.isAudited(call.getMethodDescriptor())) {
      return next.startCall(call, headers);
    }
    AuditedCall<Q, R> audited = new AuditedCall<>(call, caller.name(), audit);
    return audited.observing(next.startCall(audited, headers));
  }

  private static String addressOf(ServerCall<?, ?> call) {
    return AuditRecord.addressOf(call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR));
  }

  private static <Q> ServerCall.Listener<Q> reject(ServerCall<Q, ?> call, Status status) {
    call.close(status, new Metadata());
    return new ServerCall.Listener<>() {};
  }

  /** Records a call's end, and also the start of a stream, which can outlast the process. */
  private static final class AuditedCall<Q, R> extends SimpleForwardingServerCall<Q, R> {
    private final String identity;
    private final Audit audit;
    private final AtomicBoolean hasStarted = new AtomicBoolean();
    private final AtomicBoolean hasEnded = new AtomicBoolean();
    private volatile @Nullable String target = "";

    AuditedCall(ServerCall<Q, R> call, String identity, Audit audit) {
      super(call);
      this.identity = identity;
      this.audit = audit;
    }

    ServerCall.Listener<Q> observing(ServerCall.Listener<Q> handler) {
      return new SimpleForwardingServerCallListener<>(handler) {
        @Override
        public void onMessage(Q request) {
          if (!hasStarted.getAndSet(true)) {
            target = AdminMethods.target(getMethodDescriptor(), request);
            if (getMethodDescriptor().getType() != MethodDescriptor.MethodType.UNARY) {
              write("started");
            }
          }
          super.onMessage(request);
        }

        @Override
        public void onCancel() {
          end("unknown");
          super.onCancel();
        }

        // If a handler throws, gRPC closes the call without this class.
        @Override
        public void onComplete() {
          end("unknown");
          super.onComplete();
        }
      };
    }

    @Override
    public void close(Status status, Metadata trailers) {
      end(status.isOk() ? "ok" : status.getCode().name());
      super.close(status, trailers);
    }

    private void end(String outcome) {
      if (!hasEnded.getAndSet(true)) {
        write(outcome);
      }
    }

    private void write(String outcome) {
      String names = target;
      if (names != null) {
        String action = AdminMethods.action(getMethodDescriptor());
        audit.record(new AuditRecord(identity, addressOf(this), action, names, outcome));
      }
    }
  }
}
