package io.flotilla.chaos.workload;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.resp.RespValue;
import java.util.Random;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * One client of a workload, on its own thread. It invokes operations one at a time and records
 * their completions. After an indeterminate operation it continues as a new process.
 */
public final class ClientWorker {
  /** Receives completions and unexpected replies. */
  public interface CompletionListener {
    void completed(Completion<?> completion, long latencyNanos);

    void unexpected(String description);
  }

  /** A read-only period lasts 2^32 ns, about four seconds. */
  private static final int ROTATION_BITS = 32;

  private final int number;
  private final RawClient client;
  private final Random random;
  private final CompletionListener listener;
  private int process = -1;

  /**
   * Creates a worker.
   *
   * @param number its index within the workload, from 0
   */
  public ClientWorker(int number, RawClient client, Random random, CompletionListener listener) {
    this.number = number;
    this.client = client;
    this.random = random;
    this.listener = listener;
  }

  /**
   * Whether this worker is currently read-only. One in three workers of a workload is, in rotation
   * every few seconds.
   *
   * <p>A worker that also writes soon blocks on a write at a partitioned leader, and then never
   * observes that leader's stale reads, as {@code bin/chaos --self-test} showed.
   */
  boolean isReadOnly() {
    return isReadOnly(System.nanoTime());
  }

  /** Whether this worker is read-only at the given {@code nanoTime}. */
  boolean isReadOnly(long now) {
    return Math.floorMod((now >>> ROTATION_BITS) + number, 3) == 0;
  }

  /** Whether its last operation was indeterminate, or it has run none yet. */
  boolean isNewProcess() {
    return process < 0;
  }

  int number() {
    return number;
  }

  public RawClient client() {
    return client;
  }

  public Random random() {
    return random;
  }

  /** Reports something that no client should ever observe. */
  void unexpected(String description) {
    listener.unexpected(description);
  }

  /**
   * Performs one operation.
   *
   * @param send sends the request
   * @param parse parses the reply; an exception means that the reply is unexpected
   */
  <A, R> Completion<R> perform(
      History<A, R> history,
      A action,
      Supplier<Completion<RespValue>> send,
      Function<RespValue, R> parse) {
    return performFallible(history, action, send, reply -> new Completion.Ok<>(parse.apply(reply)));
  }

  /** Performs one operation whose reply may also indicate a failure. */
  <A, R> Completion<R> performFallible(
      History<A, R> history,
      A action,
      Supplier<Completion<RespValue>> send,
      Function<RespValue, Completion<R>> parse) {
    if (process < 0) {
      process = history.newProcess();
    }
    long startNanos = System.nanoTime();
    History<A, R>.Pending pending = history.invoke(process, action);
    Completion<R> completion = interpret(action, send.get(), parse);
    switch (completion) {
      case Completion.Ok<R> ok -> pending.ok(ok.result());
      case Completion.Fail<R> fail -> pending.fail(fail.reason());
      case Completion.Info<R> info -> {
        pending.info(info.reason());
        process = -1;
      }
    }
    listener.completed(completion, System.nanoTime() - startNanos);
    return completion;
  }

  private <A, R> Completion<R> interpret(
      A action, Completion<RespValue> raw, Function<RespValue, Completion<R>> parse) {
    return switch (raw) {
      case Completion.Fail<RespValue> fail -> new Completion.Fail<>(fail.reason());
      case Completion.Info<RespValue> info -> new Completion.Info<>(info.reason());
      case Completion.Ok<RespValue> ok -> {
        try {
          yield parse.apply(ok.result());
        } catch (AssertionError | RuntimeException e) {
          listener.unexpected(action + " returned " + ok.result());
          yield new Completion.Info<>("unexpected reply: " + ok.result());
        }
      }
    };
  }
}
