package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.ids.ShardId;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * The state of a transaction on one shard, for its resolver and for operators.
 *
 * @param sinceMillis the replicated time of its first LOCK or, for a commit record, of its DECIDE
 * @param undelivered for a commit record, the effects of the other shards; null while it holds
 *     locks
 * @param activity changes whenever this replica receives a message from the coordinator
 * @param appliedIndex the last entry that this state reflects
 */
public record OpenTransaction(
    TransactionId id,
    long sinceMillis,
    int lockedKeys,
    boolean wholeShard,
    @Nullable SortedMap<ShardId, Effects> undelivered,
    long activity,
    long appliedIndex) {}
