package io.flotilla.node.transactions;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A request and its outcome, as its client sees them. */
final class Invocation {
  final int client;
  final Program program;
  final long sentNanos;
  final CompletableFuture<Invocation> ended = new CompletableFuture<>();
  long endedNanos = Long.MAX_VALUE;
  @Nullable Reply reply;
  @Nullable Failure failure;

  Invocation(int client, Program program, long sentNanos) {
    this.client = client;
    this.program = program;
    this.sentNanos = sentNanos;
  }

  boolean hasEnded() {
    return ended.isDone();
  }

  boolean isUnknown() {
    return failure instanceof Failure.Unknown;
  }

  /** Whether it has a reply other than an error for an exceeded limit. */
  boolean hasRun() {
    return reply != null
        && !isOutOfMemory()
        && !(reply instanceof Reply.Error error
            && (error.code().equals("TRYAGAIN") || error.text().endsWith("it was not run")));
  }

  boolean isOutOfMemory() {
    return reply instanceof Reply.Error error && error.text().contains("OOM ");
  }

  /** The time that its first command has reported in milliseconds; 0 unless that is TIME. */
  long reportedMillis() {
    if (program.lines().getFirst().equals("TIME")
        && reply instanceof Reply.Array replies
        && replies.elements().getFirst() instanceof Reply.Array time) {
      return Long.parseLong(text(time.elements().getFirst())) * 1000
          + Long.parseLong(text(time.elements().getLast())) / 1000;
    }
    return 0;
  }

  /** Its reply as {@link KeyspaceModel} writes it: without TIME and streams' sequence numbers. */
  String replyText() {
    String text = text(requireNonNull(reply));
    return program.is("WATCH")
        ? "OK"
        : reportedMillis() == 0
            ? text
            : text.replaceFirst("\\[\\d+, \\d+]", "TIME").replaceAll("(?<=\\d)-\\d+", "");
  }

  private static String text(Reply reply) {
    return switch (reply) {
      case Reply.Simple simple -> simple.text();
      case Reply.Int number -> String.valueOf(number.value());
      case Reply.Bulk bulk ->
          bulk.length() > 0 && bulk.bytes()[0] == 0
              ? "#" + bulk.length()
              : Ascii.text(bulk.bytes());
      case Reply.Array array -> array.elements().stream().map(Invocation::text).toList().toString();
      case Reply.Error error ->
          error.text().matches("ERR (value is not an integer|no such key).*")
              ? KeyspaceModel.ERROR
              : error.text();
      default ->
          reply.equals(Reply.NIL) || reply.equals(Reply.NIL_ARRAY)
              ? KeyspaceModel.NIL
              : reply.toString();
    };
  }

  @Override
  public String toString() {
    return "client %d, %d to %s us: %s -> %s"
        .formatted(
            client,
            sentNanos / 1000,
            hasEnded() ? String.valueOf(endedNanos / 1000) : "?",
            program,
            reply == null ? failure : text(reply));
  }
}
