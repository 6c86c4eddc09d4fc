package io.flotilla.node.admin;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.metadata.NodeLinks;
import io.flotilla.proto.admin.AdminError;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/** Failures as gRPC statuses with an {@link AdminError} in the trailers, and back. */
final class Errors {
  private Errors() {}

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
          case NodeLinks.Refused r ->
              new AdminException(
                  AdminException.Kind.FORBIDDEN_NOW, "refused", String.valueOf(r.getMessage()));
          case MetadataUnavailableException m ->
              new AdminException(
                  m.outcomeUnknown()
                      ? AdminException.Kind.UNKNOWN_OUTCOME
                      : AdminException.Kind.UNAVAILABLE,
                  "metadata-unavailable",
                  m.outcomeUnknown() ? m.why() : String.valueOf(m.getMessage()));
          default -> new AdminException(AdminException.Kind.INTERNAL, "internal", e.toString());
        };
    Status status =
        switch (failure.kind()) {
          case INVALID -> Status.INVALID_ARGUMENT;
          case NOT_FOUND -> Status.NOT_FOUND;
          case FORBIDDEN_NOW -> Status.FAILED_PRECONDITION;
          case OVERTAKEN -> Status.ABORTED;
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
   * What a call to another node came to, in plain words: only a refusal that is certain becomes
   * {@link NodeLinks.Refused}.
   */
  static Throwable ofCall(Throwable thrown) {
    Throwable e = unwrap(thrown);
    if (!(e instanceof StatusRuntimeException s)) {
      return e;
    }
    String what = describe(s.getStatus());
    return switch (s.getStatus().getCode()) {
      case INVALID_ARGUMENT,
          NOT_FOUND,
          FAILED_PRECONDITION,
          ABORTED,
          UNAUTHENTICATED,
          UNIMPLEMENTED ->
          new NodeLinks.Refused(what);
      case UNAVAILABLE ->
          s.getTrailers() != null && s.getTrailers().containsKey(TRAILER)
              ? new NodeLinks.Refused(what)
              : new UncheckedIOException(what, new IOException(s));
      default -> new UncheckedIOException(what, new IOException(s));
    };
  }

  /** The stable name that another node gave to its failure; empty if it gave none. */
  static String reason(StatusRuntimeException e) {
    byte[] trailer = e.getTrailers() == null ? null : e.getTrailers().get(TRAILER);
    try {
      return trailer == null ? "" : AdminError.parseFrom(trailer).getReason();
    } catch (InvalidProtocolBufferException unreadable) {
      return "";
    }
  }

  /** What a call to another node came to; gRPC's own words, which tell nobody anything, in ours. */
  static String describe(Status status) {
    @Nullable String text = status.getDescription();
    boolean broken = status.getCause() != null; // which no status has that another node sent
    return switch (status.getCode()) {
      case UNAVAILABLE -> broken || text == null ? "it does not answer" : text;
      case DEADLINE_EXCEEDED ->
          text == null || text.contains("deadline exceeded after")
              ? "it did not answer in time"
              : text;
      default -> text == null ? "it failed (" + status.getCode().name() + ")" : text;
    };
  }
}
