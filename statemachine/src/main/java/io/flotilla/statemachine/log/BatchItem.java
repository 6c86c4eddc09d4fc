package io.flotilla.statemachine.log;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.Command;
import java.util.List;

/** One client's request within a batch. The arrays must not be modified. */
public sealed interface BatchItem {
  /**
   * The permissions for the scripts that it runs. May be restricted only from feature level 2 on.
   */
  Permissions caller();

  /**
   * A single command.
   *
   * @param overLimit whether it runs a script and its proposer was over the memory limit; from
   *     feature level 2 on
   */
  @SuppressWarnings("ArrayRecordComponent") // compared by identity on purpose: never used as a key
  record Single(byte[][] argv, boolean overLimit, Permissions caller) implements BatchItem {
    /** Creates a command with all permissions and no memory flag. */
    public Single(byte[][] argv) {
      this(argv, false, Permissions.ALL);
    }
  }

  /** An EXEC: runs all of its commands, or none if a watched key has changed. */
  record Transaction(List<Watched> watched, List<byte[][]> commands, Permissions caller)
      implements BatchItem {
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
  record LocalRead(Command command, byte[][] argv, Permissions caller) implements BatchItem {
    /** Creates a read for an unrestricted caller, or one that is not a script. */
    public LocalRead(Command command, byte[][] argv) {
      this(command, argv, Permissions.ALL);
    }
  }

  /**
   * A key that must be unchanged for a transaction or an eviction to take effect.
   *
   * @param key the key
   * @param version the result of {@code Keyspace.versionOf} when it was watched
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Watched(byte[] key, long version) {}

  /**
   * Reference to a command or transaction that was sent ahead in chunks. From feature level 2 on.
   */
  record Chunked(long chunkedId) implements BatchItem {
    /** Unused: the effective permissions are encoded in the chunks. */
    @Override
    public Permissions caller() {
      return Permissions.ALL;
    }
  }
}
