package io.flotilla.node.admin;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.flotilla.proto.peer.CallingNode;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.Optional;
import java.util.function.Function;

/**
 * Rejects the calls of nodes that do not belong to this cluster. Greetings pass, because they are
 * how nodes of different clusters detect each other. The CLI and earlier versions send no header.
 */
record CallingNodeCheck(Function<CallingNode, Optional<String>> refusals)
    implements ServerInterceptor {
  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    byte[] header = headers.get(GrpcNodeClient.CALLING_NODE);
    boolean isGreeting =
        call.getMethodDescriptor()
            .getFullMethodName()
            .equals(NodeLinkGrpc.getGreetMethod().getFullMethodName());
    Optional<String> refusal = header == null || isGreeting ? Optional.empty() : refusal(header);
    if (refusal.isEmpty()) {
      return next.startCall(call, headers);
    }
    call.close(Status.FAILED_PRECONDITION.withDescription(refusal.get()), new Metadata());
    return new ServerCall.Listener<>() {};
  }

  private Optional<String> refusal(byte[] header) {
    try {
      return refusals.apply(CallingNode.parseFrom(header));
    } catch (InvalidProtocolBufferException | IllegalArgumentException e) {
      return Optional.of("malformed header " + GrpcNodeClient.CALLING_NODE.name());
    }
  }
}
