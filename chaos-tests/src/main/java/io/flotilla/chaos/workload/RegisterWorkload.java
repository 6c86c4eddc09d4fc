package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.check.Linearizability;
import io.flotilla.chaos.check.Register;
import io.flotilla.chaos.check.Verdict;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.witness.CasScript;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Register workload, checked for linearizability: SET, GET, and compare-and-set using either WATCH,
 * GET, MULTI, SET, EXEC or a script.
 *
 * <p>An EXEC that returns nil had no effect. It may abort even if nothing changed, so it proves
 * nothing about the value. A script that returns 0 has observed a different value.
 */
public final class RegisterWorkload implements Workload {
  static final Duration BUDGET_PER_KEY = Duration.ofSeconds(30);
  private static final int ACTIVE_KEYS = 4;
  private static final int USES_PER_KEY = 120;

  /** The value of a register that was never set. */
  private static final long ABSENT = 0;

  /** The mechanism used for compare-and-set. */
  private enum CompareAndSet {
    WATCH,
    SCRIPT,
    FUNCTION
  }

  private final RotatingKeys keys;
  private final int writesPerTen;
  private final CompareAndSet compareAndSet;
  private final String name;
  private final AtomicLong values = new AtomicLong();
  private final History<Register.Action, Long> history;

  private RegisterWorkload(
      String name,
      String run,
      int writesPerTen,
      CompareAndSet compareAndSet,
      AtomicInteger processes) {
    this.name = name;
    this.compareAndSet = compareAndSet;
    this.keys = new RotatingKeys(run + ":" + name, ACTIVE_KEYS, USES_PER_KEY);
    this.writesPerTen = writesPerTen;
    this.history = new History<>(processes);
  }

  /** Reads, writes and compare-and-sets. */
  public static RegisterWorkload registers(String run, AtomicInteger processes) {
    return new RegisterWorkload("register", run, 3, CompareAndSet.WATCH, processes);
  }

  /** No plain writes: clients mostly contend on compare-and-sets. */
  public static RegisterWorkload watches(String run, AtomicInteger processes) {
    return new RegisterWorkload("watch", run, 0, CompareAndSet.WATCH, processes);
  }

  /** Reads, writes and compare-and-sets by EVAL. */
  public static RegisterWorkload scripts(String run, AtomicInteger processes) {
    return new RegisterWorkload("script", run, 3, CompareAndSet.SCRIPT, processes);
  }

  /** Reads, writes and compare-and-sets by FCALL. */
  public static RegisterWorkload functions(String run, AtomicInteger processes) {
    return new RegisterWorkload("function", run, 3, CompareAndSet.FUNCTION, processes);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public int clients(int nodes) {
    return 3;
  }

  @Override
  public void setUp(ClientWorker worker) {
    if (compareAndSet == CompareAndSet.FUNCTION) {
      AtomicInteger node = new AtomicInteger();
      boolean loaded =
          Retries.untilOk(() ->
              worker
                  .client()
                  .sendTo(
                      node.getAndIncrement() % worker.client().nodes().size(),
                      "FUNCTION",
                      "LOAD",
                      "REPLACE",
                      CasScript.LIBRARY));
      if (!loaded) {
        throw new AssertionError("cannot load the function library");
      }
    }
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    String key = keys.nextSearchable(worker);
    int roll = worker.isReadOnly() ? writesPerTen : random.nextInt(10);
    if (roll < writesPerTen) {
      long value = values.incrementAndGet();
      worker.perform(
          history,
          new Register.Write(key, value),
          () -> worker.client().send("SET", key, Long.toString(value)),
          reply -> {
            if (!text(reply).equals("OK")) {
              throw new AssertionError("SET returned " + reply);
            }
            return value;
          });
    } else if (roll < writesPerTen + 3) {
      worker.perform(
          history,
          new Register.Read(key),
          () -> worker.client().send("GET", key),
          RegisterWorkload::valueOf);
    } else if (compareAndSet == CompareAndSet.WATCH) {
      byWatch(worker, key);
    } else {
      byScript(worker, key);
    }
  }

  /**
   * Expects the value just read or, one time in four, a value that is probably in another register.
   */
  private void byScript(ClientWorker worker, String key) {
    Completion<Long> seen =
        worker.perform(
            history,
            new Register.Read(key),
            () -> worker.client().send("GET", key),
            RegisterWorkload::valueOf);
    if (!(seen instanceof Completion.Ok<Long> ok)) {
      return;
    }
    long expected = worker.random().nextInt(4) == 0 ? values.get() : ok.result();
    long value = values.incrementAndGet();
    String[] command =
        CasScript.compareAndSet(key, expected, value, compareAndSet == CompareAndSet.FUNCTION);
    worker.perform(
        history,
        new Register.CompareAndSet(key, expected, value),
        () ->
            worker
                .client()
                .exchange(
                    key, List.of(List.of(command)), false, connection -> connection.call(command)),
        RespValue::number);
  }

  private static long valueOf(RespValue reply) {
    return reply instanceof RespValue.Null ? ABSENT : Long.parseLong(text(reply));
  }

  private void byWatch(ClientWorker worker, String key) {
    // The transaction must use the same connection as the WATCH.
    AtomicReference<@Nullable RespConnection> watched = new AtomicReference<>();
    Completion<Long> seen =
        worker.perform(
            history,
            new Register.Read(key),
            () ->
                worker
                    .client()
                    .exchange(
                        key,
                        List.of(List.of("GET", key)),
                        false,
                        connection -> {
                          RespValue watch = connection.call("WATCH", key);
                          if (watch instanceof RespValue.Failure) {
                            return watch;
                          }
                          watched.set(connection);
                          return connection.call("GET", key);
                        }),
            RegisterWorkload::valueOf);
    if (!(seen instanceof Completion.Ok<Long> ok)) {
      unwatch(watched.get());
      return;
    }
    long value = values.incrementAndGet();
    worker.performFallible(
        history,
        new Register.CompareAndSet(key, ok.result(), value),
        () ->
            worker
                .client()
                .exchange(
                    key,
                    List.of(List.of("SET", key, "" + value)),
                    true,
                    connection -> {
                      if (watched.get() != connection) {
                        throw new IOException("connection changed since WATCH");
                      }
                      return RawClient.transaction(
                          connection, List.<String[]>of(new String[] {"SET", key, "" + value}));
                    }),
        reply -> {
          if (reply instanceof RespValue.Null) {
            return new Completion.Fail<>("transaction aborted by WATCH");
          }
          if (!text(elements(reply).getFirst()).equals("OK")) {
            throw new AssertionError("EXEC returned " + reply);
          }
          return new Completion.Ok<>(1L);
        });
  }

  /** Clears an abandoned WATCH so that it cannot abort a later transaction. */
  private static void unwatch(@Nullable RespConnection watched) {
    if (watched != null) {
      try {
        watched.call("UNWATCH");
      } catch (IOException e) {
        // The connection is broken, which also clears the WATCH; its next user will notice.
        return;
      }
    }
  }

  @Override
  public List<String> check() {
    return check(name, ABSENT, operations());
  }

  /** Checks each register independently, starting from the given initial value. */
  static List<String> check(
      String name, long initialValue, List<Operation<Register.Action, Long>> operations) {
    return check(
        name,
        Linearizability.checkParts(
            new Register(initialValue), operations, Register.Action::key, BUDGET_PER_KEY));
  }

  /** Converts a verdict into a workload's violations. */
  static List<String> check(String name, Verdict verdict) {
    return switch (verdict) {
      case Verdict.Linearizable l -> List.of();
      case Verdict.Illegal illegal ->
          List.of(name + ": not linearizable: " + illegal.explanation());
      case Verdict.Unknown unknown ->
          List.of(
              name
                  + ": linearizability check was inconclusive, which fails the run: "
                  + unknown.reason());
    };
  }

  @Override
  public List<Operation<Register.Action, Long>> operations() {
    return history.operations();
  }
}
