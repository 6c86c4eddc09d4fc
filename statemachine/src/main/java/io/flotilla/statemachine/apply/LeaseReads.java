package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.EvictionPolicy;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.settings.LocalReads;
import java.util.Arrays;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Executes the reads that a replica with a lease serves immediately. They are cheap enough for an
 * event loop, and never wait: any other read is declined without effect.
 *
 * <p>Confined to the shard loop.
 */
public final class LeaseReads {
  /** A command that is not quick runs only on values of this total size. */
  private static final long MAX_VALUE_BYTES = 16 << 10;

  private static final long MAX_REPLY_BYTES = 256 << 10;
  private static final int MAX_ARGUMENTS = 128;

  /** About 200 µs. */
  private static final long MAX_STEPS = 20_000;

  private final CommandExecutor executor;
  private final Supplier<ShardState> state;

  LeaseReads(CommandExecutor executor, Supplier<ShardState> state) {
    this.executor = executor;
    this.state = state;
  }

  /** Whether local reads have ever been on, so that each new leader must wait for leases. */
  public boolean hasLeases() {
    return state.get().settings.hasLeases();
  }

  /** The mode in effect. LRU and LFU eviction need all accesses at the leader. */
  public LocalReads mode() {
    ShardState now = state.get();
    LocalReads mode =
        hasLeases()
            ? ClusterSettings.LOCAL_READS.in(now.settings.values(), now.featureLevel)
            : LocalReads.OFF;
    EvictionPolicy policy = now.settings.memory(now.featureLevel).policy();
    return mode == LocalReads.REPLICAS && (policy.isLru() || policy.isLfu())
        ? LocalReads.LEADER
        : mode;
  }

  /** The positions of a read's keys; null if it is never served here. Thread-safe. */
  public static int @Nullable [] keysOf(Command command, byte[][] argv) {
    return command.has(CommandFlag.READONLY)
            && !command.has(CommandTrait.DIFFERS_WHEN_LOGGED)
            && argv.length <= MAX_ARGUMENTS
        ? PendingKeys.namedKeys(command, argv)
        : null;
  }

  /** Whether an unapplied entry may change one of a read's keys. */
  public boolean isAffected(byte[][] argv, int[] keys, PendingKeys pending) {
    for (int key : keys) {
      if (pending.mayChange(argv[key], state.get())) {
        return true;
      }
    }
    return false;
  }

  /**
   * Executes a read.
   *
   * @param read provides the scope and whether the keys are used, and receives the cost
   * @param isExactTime false if the time is only an upper bound of the leader's, on which the reply
   *     must not depend
   * @return null if the read is expensive, fails, or meets a lock or an uncommitted expiration
   */
  public @Nullable Reply read(
      UnloggedRead read,
      Command command,
      byte[][] argv,
      int[] keys,
      long nowMillis,
      boolean isExactTime,
      long randomSeed) {
    Scope scope = read.scope;
    Databases databases = state.get().databases();
    databases.accessStats().counting(read.usesKeys);
    long replicatedMillis = state.get().replicatedTimeMillis;
    if (executor.locks().mustWait(scope, command, argv)
        || mayHideFields(
            databases.at(scope.database()), argv, keys, Math.max(nowMillis, replicatedMillis))) {
      return null;
    }
    databases.beginRead(replicatedMillis, replicatedMillis);
    if (command.mayBeSlow(argv.length) && !areSmall(databases.at(scope.database()), argv, keys)) {
      return null;
    }
    long clockReads = databases.clockReads();
    Reply reply =
        executor.read(
            command,
            argv,
            Permissions.ALL,
            scope,
            nowMillis,
            randomSeed,
            MAX_REPLY_BYTES,
            MAX_STEPS,
            MAX_REPLY_BYTES);
    if (reply instanceof Reply.Error
        || reply instanceof Reply.Elsewhere
        || executor.lastRead().replyBytes > MAX_REPLY_BYTES
        || (!isExactTime && databases.clockReads() != clockReads)) {
      databases.stats().rollBackRead();
      return null;
    }
    read.finish(executor.lastRead());
    return reply;
  }

  private static boolean areSmall(Keyspace keyspace, byte[][] argv, int[] keys) {
    long bytes = 0;
    for (int key : keys) {
      Value value = keyspace.inspect(argv[key]);
      bytes += value == null ? 0 : value.footprint();
    }
    return bytes <= MAX_VALUE_BYTES;
  }

  /** Leaving out a hash's expired fields can take long. */
  private static boolean mayHideFields(
      Keyspace keyspace, byte[][] argv, int[] keys, long nowMillis) {
    return keyspace.mayHideFields(nowMillis)
        && Arrays.stream(keys).anyMatch(key -> keyspace.dueMillis(argv[key]) <= nowMillis);
  }
}
