package io.flotilla.search.replica;

import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.transactions.Stamping;
import io.flotilla.statemachine.transactions.TransactionId;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A search that waits until a view would include every write that was acknowledged before it. */
final class ViewRequest {
  final SlotSet slots;
  final Stamping stamping;
  final CompletableFuture<ShardView> result;

  /** The leader's time when the read index had been applied. */
  long nowMillis;

  private final long readIndex;

  /** The transactions that had locked indexed keys by then, which may have been acknowledged. */
  private @Nullable List<TransactionId> awaited;

  ViewRequest(
      long readIndex, SlotSet slots, Stamping stamping, CompletableFuture<ShardView> result) {
    this.stamping = stamping;
    this.result = result;
    this.readIndex = readIndex;
    this.slots = slots;
  }

  /** Whether the keyspace has all of those writes. Called on the shard loop. */
  boolean isApplied(ShardStateMachine machine, IndexDefinition definition, IndexerHost host) {
    if (machine.appliedIndex() < readIndex) {
      return false;
    }
    if (awaited == null) {
      awaited =
          stamping == Stamping.AT_ONCE
              ? List.of()
              : machine.locks().holdersOf(Databases.FIRST, definition::covers);
      nowMillis = host.nowMillis();
    } else {
      nowMillis = Math.min(nowMillis, host.nowMillis()); // The clock may have been reset.
    }
    return awaited.stream().noneMatch(machine.locks()::isHolder);
  }
}
