package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.Scope;

/**
 * The context of a read outside the log: its options, and afterwards its cost. A reader reuses one
 * instance, so that a read allocates nothing. Each option applies until it is set again.
 *
 * <p>Confined to the shard loop.
 */
public final class UnloggedRead {
  Permissions caller = Permissions.ALL;
  Scope scope = Scope.CLUSTER;
  boolean usesKeys = true;
  boolean ignoresLocks;
  long leaderMicros;
  long limitBytes = Long.MAX_VALUE;
  private long replyBytes;
  private long steps;

  /** Sets the permissions to which the read's scripts are restricted. */
  public UnloggedRead caller(Permissions permissions) {
    caller = permissions;
    return this;
  }

  /** Sets the database and the port's mode. */
  public UnloggedRead scope(Scope readScope) {
    scope = readScope;
    return this;
  }

  /** Sets whether the read counts as an access to its keys. */
  public UnloggedRead usesKeys(boolean on) {
    usesKeys = on;
    return this;
  }

  /** Sets whether the read may be stale, and thus see part of a transaction across shards. */
  public UnloggedRead ignoresLocks(boolean on) {
    ignoresLocks = on;
    return this;
  }

  /** Sets the leader's time in Unix microseconds, which refines a script's TIME. */
  public UnloggedRead leaderMicros(long micros) {
    leaderMicros = micros;
    return this;
  }

  /** Limits the memory for the reply and the temporary results. */
  public UnloggedRead limitBytes(long bytes) {
    limitBytes = bytes;
    return this;
  }

  /** The size of the last reply, bytes that it shares with the keyspace included. */
  public long replyBytes() {
    return replyBytes;
  }

  /** The work of the last read, in steps of about 10 ns. */
  public long steps() {
    return steps;
  }

  void finish(CommandExecutor.ReadCost cost) {
    replyBytes = cost.replyBytes;
    steps = cost.steps;
  }
}
