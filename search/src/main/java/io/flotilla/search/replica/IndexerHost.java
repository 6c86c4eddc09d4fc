package io.flotilla.search.replica;

import io.flotilla.statemachine.apply.ShardStateMachine;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** The replica and the node of a {@link ShardIndexer}. Thread-safe. */
public interface IndexerHost {
  /**
   * Runs a function with exclusive access to the state machine, and waits for it.
   *
   * @throws java.util.concurrent.CancellationException if the replica has closed
   */
  <T> T onLoop(Function<ShardStateMachine, T> function);

  /** The leader's time, in Unix milliseconds. Called on the shard loop. */
  long nowMillis();

  /** Proposes an entry that advances the replicated clock to the leader's time. Never blocks. */
  CompletableFuture<?> advanceClock();

  long nanoTime();

  /** The disk space that can be used before the node rejects writes. */
  long diskHeadroomBytes();

  /** Reports that searches of an index fail or wait until a document can be indexed. */
  void postponed(String index);

  /** Reports that an index has been discarded and will be rebuilt. */
  void failed(String index, Throwable cause);
}
