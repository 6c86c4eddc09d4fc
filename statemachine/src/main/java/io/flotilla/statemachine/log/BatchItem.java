package io.flotilla.statemachine.log;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Scope;
import java.util.List;

/** One client's request within a batch. The arrays must not be modified. */
public sealed interface BatchItem {
  /**
   * The permissions for the scripts that it runs, and for the patterns of SORT. May be restricted
   * only from feature level 2 on.
   */
  Permissions caller();

  /** The run of a live migration that sent it, from feature level 4 on; 0 for any other sender. */
  default int migrationRun() {
    return 0;
  }

  /**
   * A single command.
   *
   * @param overLimit whether it runs a script and its proposer was over the memory limit; from
   *     feature level 2 on
   */
  @SuppressWarnings("ArrayRecordComponent") // compared by identity on purpose: never used as a key
  record Single(byte[][] argv, boolean overLimit, Permissions caller, int migrationRun)
      implements BatchItem {
    /** Creates a client's command. */
    public Single(byte[][] argv, boolean overLimit, Permissions caller) {
      this(argv, overLimit, caller, 0);
    }

    /** Creates a command with all permissions and no memory flag. */
    public Single(byte[][] argv) {
      this(argv, false, Permissions.ALL);
    }
  }

  /**
   * An EXEC: runs all of its commands, or none if a watched key has changed.
   *
   * <p>A {@link Forwarded} one may contain SELECT. Any other may only start with it, as those of an
   * import do, and then has a plain client's rules. Both from feature level 3 on.
   */
  record Transaction(
      List<Watched> watched, List<byte[][]> commands, Permissions caller, int migrationRun)
      implements BatchItem {
    /** Creates a client's transaction. */
    public Transaction(List<Watched> watched, List<byte[][]> commands, Permissions caller) {
      this(watched, commands, caller, 0);
    }

    /** Creates a transaction for an unrestricted caller, or one without scripts. */
    public Transaction(List<Watched> watched, List<byte[][]> commands) {
      this(watched, commands, Permissions.ALL);
    }
  }

  /**
   * A read between the writes of its connection. It exists only in the leader's in-memory batch: it
   * is not logged and changes nothing.
   */
  @SuppressWarnings("ArrayRecordComponent")
  record LocalRead(Command command, byte[][] argv, Permissions caller, Scope scope)
      implements BatchItem {
    /** Creates a cluster client's read that no ACL restricts. */
    public LocalRead(Command command, byte[][] argv) {
      this(command, argv, Permissions.ALL, Scope.CLUSTER);
    }
  }

  /**
   * A key that must be unchanged for a transaction or an eviction to take effect.
   *
   * @param key the key
   * @param version the token from {@code WatchTokens}; for an eviction, the key's version
   * @param database the key's database; in a transaction, not 0 only if it is {@link Forwarded}
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Watched(byte[] key, long version, int database) {
    /** A key of database 0. */
    public Watched(byte[] key, long version) {
      this(key, version, 0);
    }
  }

  /**
   * A plain client's command or transaction, which may be in the log several times and runs at most
   * once. From feature level 3 on.
   *
   * @param sender the ID that {@link LogEntry.OpenSender} gave the client's node
   * @param number identifies the command among those of the sender; from 1
   * @param floor the lowest number that the sender still allows to run
   * @param continuesRun whether it may run only after the command with the previous number
   * @param released the number of a blocking command whose reply the sender has received, or 0
   * @param item a {@link Single} or a {@link Transaction}
   * @param maxReplyBytes the largest reply that the sender can receive, from feature level 4 on; 0
   *     for no limit
   * @param predecessor for the first command of a run, the number of the command that must have run
   *     before it, from feature level 4 on; otherwise 0
   * @param exceedsCoordinator whether its script must go on when it can no longer be undone,
   *     because it has exceeded a coordinator's limits on this shard alone; from feature level 6 on
   */
  record Forwarded(
      long sender,
      long number,
      long floor,
      boolean continuesRun,
      long released,
      Scope scope,
      BatchItem item,
      long maxReplyBytes,
      long predecessor,
      boolean exceedsCoordinator)
      implements BatchItem {
    /** Creates an item that no coordinator has declined. */
    public Forwarded(
        long sender,
        long number,
        long floor,
        boolean continuesRun,
        long released,
        Scope scope,
        BatchItem item,
        long maxReplyBytes,
        long predecessor) {
      this(
          sender,
          number,
          floor,
          continuesRun,
          released,
          scope,
          item,
          maxReplyBytes,
          predecessor,
          false);
    }

    /** Creates an item whose sender accepts any reply. */
    public Forwarded(
        long sender,
        long number,
        long floor,
        boolean continuesRun,
        long released,
        Scope scope,
        BatchItem item) {
      this(sender, number, floor, continuesRun, released, scope, item, 0, 0);
    }

    public Forwarded {
      if (!(item instanceof Single || item instanceof Transaction)) {
        throw new IllegalArgumentException("only a command or a transaction can be forwarded");
      }
    }

    /** Whether it may run only after the command with the {@link #previousNumber}. */
    public boolean hasPrevious() {
      return continuesRun || predecessor != 0;
    }

    public long previousNumber() {
      return continuesRun ? number - 1 : predecessor;
    }

    @Override
    public Permissions caller() {
      return item.caller();
    }
  }

  /**
   * Reference to a command or transaction that was sent ahead in chunks. From feature level 2 on.
   *
   * @param after repeats the dependencies of a transaction step, so that they can be read without
   *     its chunks
   */
  record Chunked(long chunkedId, Dependencies after) implements BatchItem {
    /** A reference to anything without dependencies. */
    public Chunked(long chunkedId) {
      this(chunkedId, Dependencies.NONE);
    }

    /** Unused: the effective permissions are encoded in the chunks. */
    @Override
    public Permissions caller() {
      return Permissions.ALL;
    }
  }
}
