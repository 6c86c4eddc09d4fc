package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Operators cannot start unlimited work, or keep other nodes out. */
final class CallLimitTest {
  private final CallLimit limit = new CallLimit();
  private final List<Status.Code> refusals = new ArrayList<>();

  private <Q, R> ServerCall.Listener<Q> start(MethodDescriptor<Q, R> method, Metadata headers) {
    ServerCall<Q, R> call =
        new ServerCall<>() {
          @Override
          public void request(int messages) {}

          @Override
          public void sendHeaders(Metadata headers) {}

          @Override
          public void sendMessage(R message) {}

          @Override
          public void close(Status status, Metadata trailers) {
            refusals.add(status.getCode());
          }

          @Override
          public boolean isCancelled() {
            return false;
          }

          @Override
          public MethodDescriptor<Q, R> getMethodDescriptor() {
            return method;
          }
        };
    return limit.interceptCall(call, headers, (any, same) -> new ServerCall.Listener<>() {});
  }

  private ServerCall.Listener<?> startAsOperator() {
    return start(AdminGrpc.getIdentifyMethod(), new Metadata());
  }

  @Test
  void onlyOperatorsAreRefusedUntilTheirCallsEnd() {
    List<ServerCall.Listener<?>> running = new ArrayList<>();
    for (int i = 0; i < CallLimit.MAX_CALLS; i++) {
      running.add(startAsOperator());
    }
    Metadata ofNode = new Metadata();
    ofNode.put(GrpcNodeClient.CALLING_NODE, new byte[0]);
    start(AdminGrpc.getIdentifyMethod(), ofNode);
    start(NodeLinkGrpc.getGreetMethod(), new Metadata());
    running.getFirst().onComplete();
    running.getLast().onCancel();
    startAsOperator();
    startAsOperator();
    assertThat(refusals).isEmpty();

    startAsOperator();
    assertThat(refusals).containsExactly(Status.Code.RESOURCE_EXHAUSTED);
  }
}
