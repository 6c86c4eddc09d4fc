package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.check.ExpiryChecker;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * TTL workload: keys must expire neither early nor late and must never reappear, including across
 * snapshots, restarts and leader changes.
 */
public final class ExpiryWorkload implements Workload {
  /** Covers clock skew between leaders and the granularity of a leader's clock. */
  private static final Duration SLACK = Duration.ofMillis(500);

  private static final List<Duration> TTLS =
      List.of(Duration.ofMillis(1_500), Duration.ofSeconds(5), Duration.ofSeconds(12));

  /** Larger than any injected clock jump. */
  private static final Duration CLOCK_JUMP_SLACK = Duration.ofHours(4);

  /** Number of most recent keys that are read. */
  private static final int RECENT = 400;

  private final String run;
  private final AtomicLong keys = new AtomicLong();
  private final ConcurrentLinkedDeque<String> recent = new ConcurrentLinkedDeque<>();
  private final History<ExpiryChecker.Action, Boolean> history;
  private Duration slack = SLACK;

  public ExpiryWorkload(String run, AtomicInteger processes) {
    this.run = run;
    this.history = new History<>(processes);
  }

  /**
   * Widens the slack for runs in which a majority of the clocks jumps. An expired key still must
   * not reappear, and the log checker verifies the rest from the log's timestamps.
   */
  public void allowClockJumps() {
    slack = CLOCK_JUMP_SLACK;
  }

  @Override
  public String name() {
    return "ttl";
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    if (random.nextInt(4) == 0) {
      String key = run + ":ttl:" + keys.incrementAndGet();
      Duration ttl = TTLS.get(random.nextInt(TTLS.size()));
      worker.perform(
          history,
          new ExpiryChecker.Set(key, ttl),
          () -> worker.client().send("SET", key, "v", "PX", Long.toString(ttl.toMillis())),
          reply -> {
            if (!text(reply).equals("OK")) {
              throw new AssertionError("SET returned " + reply);
            }
            return true;
          });
      recent.addLast(key);
      if (recent.size() > RECENT) {
        recent.pollFirst();
      }
      return;
    }
    List<String> all = List.copyOf(recent);
    if (!all.isEmpty()) {
      read(worker, all.get(random.nextInt(all.size())));
    }
  }

  private Completion<Boolean> read(ClientWorker worker, String key) {
    return worker.perform(
        history,
        new ExpiryChecker.Read(key),
        () -> worker.client().send("GET", key),
        reply -> !(reply instanceof RespValue.Null) && text(reply).equals("v"));
  }

  @Override
  public boolean finish(ClientWorker worker) {
    LockSupport.parkNanos(TTLS.getLast().plus(SLACK).plus(SLACK).toNanos());
    return recent.stream().allMatch(key -> Retries.untilOk(() -> read(worker, key)));
  }

  @Override
  public List<String> check() {
    return ExpiryChecker.check(operations(), slack);
  }

  @Override
  public List<Operation<ExpiryChecker.Action, Boolean>> operations() {
    return history.operations();
  }
}
