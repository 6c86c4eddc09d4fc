package io.flotilla.chaos.workload;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/**
 * Renews leases that consist of several keys with one TTL, by a script that does not declare them.
 * The script increments one counter before it uses those keys, and another afterward. Every read
 * must find equal counters, and equal expiration times or no key at all.
 */
public final class LeaseWorkload implements CrossShardWorkload {
  private static final int LEASES = 4;
  private static final int PARTS = 4;
  private static final int MAX_TTL_MILLIS = 200;

  private static final String RENEW =
      """
      local before = redis.call('INCR', KEYS[1])
      for part = 1, tonumber(ARGV[2]) do
        redis.pcall('SET', KEYS[1] .. ':' .. part, before, 'PX', ARGV[1])
      end
      return {before, redis.call('INCR', KEYS[1] .. ':0')}
      """;

  private final String run;
  private final History<String, List<RespValue>> history;

  private boolean partsMayExpireEarly;

  public LeaseWorkload(String run, AtomicInteger processes) {
    this.run = run;
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "lease";
  }

  @Override
  public void spanShards() {}

  /**
   * For runs with wrong clocks and slot moves. A part can then expire on a shard whose clock is
   * ahead, and leave that shard before the next read.
   */
  public void allowEarlyExpiration() {
    partsMayExpireEarly = true;
  }

  @Override
  public Collection<String> keys() {
    return IntStream.range(0, LEASES).mapToObj(this::keysOf).flatMap(List::stream).toList();
  }

  /** The two counters, followed by the parts. */
  private List<String> keysOf(int lease) {
    String name = run + ":lease:" + lease;
    return IntStream.rangeClosed(-1, PARTS).mapToObj(i -> i < 0 ? name : name + ":" + i).toList();
  }

  @Override
  public void step(ClientWorker worker) {
    List<String> keys = keysOf(worker.random().nextInt(LEASES));
    String name = keys.getFirst();
    if (worker.random().nextInt(3) == 0) {
      String ttl = Integer.toString(worker.random().nextInt(1, MAX_TTL_MILLIS));
      worker.perform(
          history,
          "renew " + name,
          () -> worker.client().sendForKey(name, "EVAL", RENEW, "1", name, ttl, "" + PARTS),
          RespValue::elements);
    } else {
      List<String[]> reads =
          IntStream.range(0, keys.size())
              .mapToObj(i -> new String[] {i < 2 ? "GET" : "PEXPIRETIME", keys.get(i)})
              .toList();
      worker.perform(
          history,
          "read " + name,
          () -> worker.client().transaction(name, reads),
          RespValue::elements);
    }
  }

  @Override
  public List<String> check() {
    List<String> violations = new ArrayList<>();
    for (Operation<String, List<RespValue>> each : history.operations()) {
      if (each.completion() instanceof Completion.Ok<List<RespValue>> ok && !isWhole(ok.result())) {
        violations.add(each.action() + " found part of a renewal: " + ok.result());
      }
    }
    return violations;
  }

  private boolean isWhole(List<RespValue> replies) {
    return replies.get(0).equals(replies.get(1))
        && replies.stream()
                .skip(2)
                .filter(each -> !partsMayExpireEarly || RespValue.number(each) > 0)
                .distinct()
                .count()
            < 2;
  }

  @Override
  public List<Operation<String, List<RespValue>>> operations() {
    return history.operations();
  }
}
