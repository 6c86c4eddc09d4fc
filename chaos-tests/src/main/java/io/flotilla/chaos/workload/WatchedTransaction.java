package io.flotilla.chaos.workload;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/** An optimistic transaction: WATCH, reads, and then writes that may depend on them in MULTI. */
final class WatchedTransaction {
  static final String MODIFIED = "a watched key was modified";

  private WatchedTransaction() {}

  /**
   * Runs the transaction. Its result is the replies to the reads followed by those to the writes.
   * It fails if a watched key was modified.
   *
   * @param writes returns the writes, given the replies to the reads
   */
  static Completion<RespValue> run(
      RawClient client,
      List<String> watched,
      List<String[]> reads,
      Function<List<RespValue>, List<String[]>> writes) {
    Completion<RespValue> completion =
        client.unrecordedExchange(
            watched.getFirst(), connection -> run(connection, watched, reads, writes));
    return completion instanceof Completion.Ok<RespValue> ok
            && ok.result() instanceof RespValue.Null
        ? new Completion.Fail<>(MODIFIED)
        : completion;
  }

  private static RespValue run(
      RespConnection connection,
      List<String> watched,
      List<String[]> reads,
      Function<List<RespValue>, List<String[]>> writes)
      throws IOException {
    connection.write(Stream.concat(Stream.of("WATCH"), watched.stream()).toArray(String[]::new));
    for (String[] read : reads) {
      connection.write(read);
    }
    connection.flush();
    List<RespValue> replies = new ArrayList<>();
    for (int i = 0; i <= reads.size(); i++) {
      replies.add(connection.read());
    }
    for (RespValue reply : replies) {
      if (reply instanceof RespValue.Failure) {
        connection.call("UNWATCH");
        return reply;
      }
    }
    replies.removeFirst();
    RespValue exec = RawClient.transaction(connection, writes.apply(replies));
    if (!(exec instanceof RespValue.Array results)) {
      return exec;
    }
    replies.addAll(results.elements());
    return new RespValue.Array(replies);
  }
}
