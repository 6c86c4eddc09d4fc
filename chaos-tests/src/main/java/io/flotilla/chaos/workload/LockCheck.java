package io.flotilla.chaos.workload;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.proto.transactions.ListTransactionsRequest;
import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.proto.transactions.TransactionsGrpc;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/** Verifies that no key is still locked after the last fault, by sending a write to every key. */
public final class LockCheck {
  /** Starts the description of a key that cannot be written. */
  public static final String STILL_LOCKED = "keys are still locked";

  private static final int KEYS_PER_PIPELINE = 64;
  private static final Duration BACKOFF = Duration.ofMillis(50);

  private LockCheck() {}

  /**
   * Returns a violation for the first keys that accept no write within the limit. The write is
   * PERSIST, which changes no value.
   */
  public static Optional<String> run(RawClient client, Collection<String> keys, Duration limit) {
    List<String> all = List.copyOf(keys);
    for (int from = 0; from < all.size(); from += KEYS_PER_PIPELINE) {
      List<String> left = all.subList(from, Math.min(all.size(), from + KEYS_PER_PIPELINE));
      long deadline = System.nanoTime() + limit.toNanos();
      for (left = unwritten(client, left); !left.isEmpty(); left = unwritten(client, left)) {
        if (System.nanoTime() > deadline) {
          return Optional.of(STILL_LOCKED + " after " + limit.toSeconds() + " s, among " + left);
        }
        LockSupport.parkNanos(BACKOFF.toNanos());
      }
    }
    return Optional.empty();
  }

  /**
   * Returns a violation unless every shard reports neither locks nor commit records within the
   * limit, as {@code flotilla transactions} would show.
   */
  public static Optional<String> awaitNoneOpen(Cluster cluster, Duration limit) {
    long deadline = System.nanoTime() + limit.toNanos();
    while (true) {
      Optional<TransactionReport> report =
          cluster.tryCall(
              Cluster.CALL_TIMEOUT,
              admin ->
                  TransactionsGrpc.newBlockingStub(admin.getChannel())
                      .withDeadline(admin.getCallOptions().getDeadline())
                      .list(ListTransactionsRequest.getDefaultInstance()));
      if (report.isPresent()
          && report.get().getShardsList().stream()
              .allMatch(shard ->
                  !shard.getUnknown() && shard.getOpen() == 0 && shard.getCommitRecords() == 0)) {
        return Optional.empty();
      }
      if (System.nanoTime() > deadline) {
        return Optional.of(
            "transactions are still open: "
                + report.map(Object::toString).orElseGet(cluster::lastFailure));
      }
      LockSupport.parkNanos(BACKOFF.toNanos());
    }
  }

  private static List<String> unwritten(RawClient client, List<String> keys) {
    List<String[]> writes = keys.stream().map(key -> new String[] {"PERSIST", key}).toList();
    List<Completion<RespValue>> replies = client.pipeline(keys.getFirst(), writes, 0);
    return IntStream.range(0, keys.size())
        .filter(i ->
            !(replies.get(i) instanceof Completion.Ok<RespValue> ok
                && ok.result() instanceof RespValue.Number))
        .mapToObj(keys::get)
        .toList();
  }
}
