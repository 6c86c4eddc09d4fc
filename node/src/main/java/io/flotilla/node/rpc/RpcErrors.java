package io.flotilla.node.rpc;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.metadata.MetadataRpc;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.proto.admin.AdminError;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/** Converts between failures and gRPC statuses that carry an {@link AdminError} in the trailers. */
public final class RpcErrors {
  private RpcErrors() {}

  static final Metadata.Key<byte[]> TRAILER =
      Metadata.Key.of("flotilla-error-bin", Metadata.BINARY_BYTE_MARSHALLER);

  static StatusRuntimeException status(Throwable thrown, String selfId) {
    Throwable e = unwrap(thrown);
    if (e instanceof StatusRuntimeException already) {
      return already;
    }
    AdminException failure =
        switch (e) {
          case AdminException a -> a;
          case MetadataRpc.RejectedException r ->
              new AdminException(
                  AdminException.Kind.FAILED_PRECONDITION,
                  "refused",
                  String.valueOf(r.getMessage()));
          case MetadataUnavailableException m ->
              new AdminException(
                  m.outcomeUnknown()
                      ? AdminException.Kind.UNKNOWN_OUTCOME
                      : AdminException.Kind.UNAVAILABLE,
                  "metadata-unavailable",
                  m.outcomeUnknown() ? m.reason() : String.valueOf(m.getMessage()));
          default -> new AdminException(AdminException.Kind.INTERNAL, "internal", e.toString());
        };
    Status status =
        switch (failure.kind()) {
          case INVALID -> Status.INVALID_ARGUMENT;
          case NOT_FOUND -> Status.NOT_FOUND;
          case FAILED_PRECONDITION -> Status.FAILED_PRECONDITION;
          case ABORTED -> Status.ABORTED;
          case UNAVAILABLE -> Status.UNAVAILABLE;
          case UNKNOWN_OUTCOME -> Status.DEADLINE_EXCEEDED;
          case INTERNAL -> Status.INTERNAL;
        };
    Metadata trailers = new Metadata();
    trailers.put(
        TRAILER,
        AdminError.newBuilder()
            .setReason(failure.reason())
            .setOutcomeUnknown(failure.kind() == AdminException.Kind.UNKNOWN_OUTCOME)
            .setNodeId(selfId)
            .build()
            .toByteArray());
    return status.withDescription(failure.getMessage()).withCause(e).asRuntimeException(trailers);
  }

  static Throwable unwrap(Throwable e) {
    Throwable cause = e.getCause();
    return (e instanceof CompletionException || e instanceof ExecutionException) && cause != null
        ? unwrap(cause)
        : e;
  }

  /**
   * Converts the failure of a call to another node into a readable exception. Only a definite
   * rejection becomes {@link MetadataRpc.RejectedException}.
   */
  public static Throwable ofCall(Throwable thrown) {
    Throwable e = unwrap(thrown);
    if (!(e instanceof StatusRuntimeException s)) {
      return e;
    }
    String description = describe(s.getStatus());
    return switch (s.getStatus().getCode()) {
      case INVALID_ARGUMENT,
          NOT_FOUND,
          FAILED_PRECONDITION,
          ABORTED,
          UNAUTHENTICATED,
          UNIMPLEMENTED ->
          new MetadataRpc.RejectedException(description);
      case UNAVAILABLE ->
          s.getTrailers() != null && s.getTrailers().containsKey(TRAILER)
              ? new MetadataRpc.RejectedException(description)
              : new UncheckedIOException(description, new IOException(s));
      default -> new UncheckedIOException(description, new IOException(s));
    };
  }

  /** Returns the reason code that another node attached to its failure, or an empty string. */
  public static String reason(StatusRuntimeException e) {
    byte[] trailer = e.getTrailers() == null ? null : e.getTrailers().get(TRAILER);
    try {
      return trailer == null ? "" : AdminError.parseFrom(trailer).getReason();
    } catch (InvalidProtocolBufferException unreadable) {
      return "";
    }
  }

  /**
   * Describes the failure of a call to another node, replacing gRPC's unhelpful default messages.
   */
  public static String describe(Status status) {
    @Nullable String text = status.getDescription();
    boolean transportFailure =
        status.getCause() != null; // a status sent by another node never has a cause
    return switch (status.getCode()) {
      case UNAVAILABLE -> transportFailure || text == null ? "it is not responding" : text;
      case UNAUTHENTICATED ->
          "it has a different admin token; give all nodes the same admin.token-file";
      case DEADLINE_EXCEEDED ->
          text == null || text.contains("deadline exceeded after")
              ? "it did not respond in time"
              : text;
      default -> text == null ? "it failed (" + status.getCode().name() + ")" : text;
    };
  }
}
