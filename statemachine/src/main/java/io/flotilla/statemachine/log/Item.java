package io.flotilla.statemachine.log;

import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.command.Command;
import java.util.List;

/** One client's request within a batch. The arrays are never changed. */
public sealed interface Item {
  /** What the scripts that it runs may call; anything but all from feature level 2 on. */
  Rights caller();

  /**
   * A command.
   *
   * @param overLimit whether it runs a script and its proposer was short of memory; from feature
   *     level 2 on
   */
  @SuppressWarnings("ArrayRecordComponent") // compared by identity on purpose: never used as a key
  record Single(byte[][] argv, boolean overLimit, Rights caller) implements Item {
    /** A command of which there is nothing else to say. */
    public Single(byte[][] argv) {
      this(argv, false, Rights.ALL);
    }
  }

  /** An EXEC: all of its commands or, where a watched key has changed, none. */
  record Transaction(List<Watched> watched, List<byte[][]> commands, Rights caller)
      implements Item {
    /** One of who may do all, or without a script. */
    public Transaction(List<Watched> watched, List<byte[][]> commands) {
      this(watched, commands, Rights.ALL);
    }
  }

  /**
   * A read that stands among the writes of its connection. Only the leader's batch in memory has
   * it: it is not in the log, and changes nothing.
   */
  @SuppressWarnings("ArrayRecordComponent")
  record LocalRead(Command command, byte[][] argv, Rights caller) implements Item {
    /** One of who may do all, or without a script. */
    public LocalRead(Command command, byte[][] argv) {
      this(command, argv, Rights.ALL);
    }
  }

  /**
   * A key that a transaction, or an eviction, wants unchanged.
   *
   * @param key the key
   * @param version what {@code Keyspace.versionOf} answered when it was watched
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Watched(byte[] key, long version) {}

  /** A command or a transaction that has gone ahead in pieces. From feature level 2 on. */
  record Parcel(long number) implements Item {
    /** Nothing runs under these: the rights that count stand in the parcel. */
    @Override
    public Rights caller() {
      return Rights.ALL;
    }
  }
}
