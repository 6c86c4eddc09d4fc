package io.flotilla.chaos.witness;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.resp.RespValue;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A client request and its reply as seen on the wire, before any workload interprets them.
 *
 * @param commands one command, or those between MULTI and EXEC
 * @param isTransaction whether the commands were wrapped in MULTI and EXEC
 * @param reply the reply, formatted by {@link #text}; null if there was none
 * @param isFailed whether the request definitely did not take effect
 * @param isRetried whether the client may have sent it several times, in which case the reply is
 *     the last one
 * @param completedNanos {@link Long#MAX_VALUE} if the request is indeterminate
 */
public record RecordedRequest(
    List<List<String>> commands,
    boolean isTransaction,
    @Nullable String reply,
    boolean isFailed,
    boolean isRetried,
    long invokedNanos,
    long completedNanos) {
  private static final Set<String> WRITES =
      Set.of(
          "SET", "INCRBY", "DECRBY", "RPUSH", "LPUSH", "RPOP", "LPOP", "SADD", "SPOP", "EVAL",
          "FCALL");

  /** Creates a record once the client has read a reply or given up. */
  public static RecordedRequest of(
      List<List<String>> commands,
      boolean isTransaction,
      Completion<RespValue> completion,
      boolean isRetried,
      long invokedNanos,
      long completedNanos) {
    return switch (completion) {
      case Completion.Ok<RespValue> ok ->
          new RecordedRequest(
              commands,
              isTransaction,
              reply(commands, isTransaction, ok.result()),
              false,
              isRetried,
              invokedNanos,
              completedNanos);
      case Completion.Fail<RespValue> fail ->
          new RecordedRequest(
              commands, isTransaction, null, true, isRetried, invokedNanos, completedNanos);
      case Completion.Info<RespValue> info ->
          new RecordedRequest(
              commands, isTransaction, null, false, isRetried, invokedNanos, Long.MAX_VALUE);
    };
  }

  private static String reply(List<List<String>> commands, boolean isTransaction, RespValue value) {
    if (!isTransaction) {
      return text(commands.getFirst(), value);
    }
    if (!(value instanceof RespValue.Array array) || array.elements().size() != commands.size()) {
      return text(List.of("EXEC"), value);
    }
    StringBuilder text = new StringBuilder("[");
    for (int i = 0; i < commands.size(); i++) {
      text.append(i == 0 ? "" : " ").append(text(commands.get(i), array.elements().get(i)));
    }
    return text.append(']').toString();
  }

  /**
   * Formats a reply to this command. Set members are sorted, because their order is unspecified.
   */
  static String text(List<String> command, RespValue reply) {
    return switch (reply) {
      case RespValue.Simple simple -> simple.text();
      case RespValue.Number number -> ":" + number.value();
      case RespValue.Bulk bulk -> "\"" + bulk.text();
      case RespValue.Null nothing -> "nil";
      case RespValue.Failure failure -> "-" + failure.text();
      case RespValue.Array array -> {
        List<String> elements = array.elements().stream().map(e -> text(command, e)).toList();
        yield "["
            + String.join(
                " ",
                command.getFirst().equals("SMEMBERS")
                    ? elements.stream().sorted().toList()
                    : elements)
            + "]";
      }
    };
  }

  /** Returns the command text, which identifies the request in a log. */
  String name() {
    return name(commands, isTransaction);
  }

  static String name(List<List<String>> commands, boolean isTransaction) {
    return commands.stream().map(c -> String.join(" ", c)).collect(Collectors.joining("; "))
        + (isTransaction ? " (EXEC)" : "");
  }

  /** Whether the request appears in a log if it was executed. */
  boolean isWrite() {
    return commands.stream().anyMatch(c -> WRITES.contains(c.getFirst()));
  }

  boolean hasReply() {
    return reply != null;
  }
}
