package io.flotilla.node.admin;

import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.concurrent.Semaphore;

/**
 * Limits the calls of operators, each of which has a virtual thread. Other nodes' calls pass. gRPC
 * reports a cancellation only after a handler has returned, so abandoned calls count until they
 * end.
 */
final class CallLimit implements ServerInterceptor {
  /** Far above what an import or a backup uses. */
  static final int MAX_CALLS = 1024;

  private final Semaphore permits = new Semaphore(MAX_CALLS);

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    if (headers.containsKey(GrpcNodeClient.CALLING_NODE)
        || NodeLinkGrpc.SERVICE_NAME.equals(call.getMethodDescriptor().getServiceName())) {
      return next.startCall(call, headers);
    }
    if (!permits.tryAcquire()) {
      call.close(
          Status.RESOURCE_EXHAUSTED.withDescription(
              "the node is already running " + MAX_CALLS + " admin calls; retry later"),
          new Metadata());
      return new ServerCall.Listener<>() {};
    }
    ServerCall.Listener<Q> started;
    try {
      started = next.startCall(call, headers);
    } catch (RuntimeException e) {
      permits.release();
      throw e;
    }
    return new SimpleForwardingServerCallListener<>(started) {
      @Override
      public void onComplete() {
        permits.release();
        super.onComplete();
      }

      @Override
      public void onCancel() {
        permits.release();
        super.onCancel();
      }
    };
  }
}
