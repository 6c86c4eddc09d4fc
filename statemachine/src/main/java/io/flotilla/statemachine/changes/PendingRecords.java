package io.flotilla.statemachine.changes;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The records of the running item, which can still be undone, and the limit on those of its entry.
 */
final class PendingRecords {

  /** The entry's records are incomplete. The message is a clause that names the cause. */
  static final class Lost extends RuntimeException {
    private static final long serialVersionUID = 1;

    Lost(String cause) {
      super(cause, null, false, false);
    }
  }

  private static final byte[][] MULTI = {Ascii.bytes("MULTI")};
  private static final byte[][] EXEC = {Ascii.bytes("EXEC")};

  /** The memory of an argument beyond its bytes, before or after it is encoded. */
  private static final int ARGUMENT_BYTES = 24;

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Call(int database, Object[] argv) {}

  /** Takes the place of a record that a later one has made useless. */
  private static final Call DROPPED = new Call(0, new Object[0]);

  /** A smaller value costs less to send than to track. */
  private static final int MIN_TRACKED_BYTES = 256;

  /** The calls that set a key's whole value, and the bytes that were charged for them. */
  private record State(int database, int from, int to, long chargedBytes) {}

  /** The large values that no later record of the item has used so far, by key. */
  private final Map<byte[], State> unused = new TreeMap<>(Arrays::compare);

  private long addedBytes;
  private boolean addsState;

  private final SortedSet<String> requirements = new TreeSet<>();
  private List<Call> calls = new ArrayList<>();
  private long bytesLeft;

  /** The entry's longest argument is not charged: the command or the keyspace has it anyway. */
  private int freeArgumentBytes;

  void beginEntry(long maxBytes) {
    bytesLeft = maxBytes;
    freeArgumentBytes = RespCommands.SHARED_BYTES;
    requirements.clear();
  }

  /** Throws {@link Lost} unless the entry may have this many more bytes. */
  void requireRoom(long bytes) {
    if (bytes > bytesLeft) {
      throw new Lost("the changes of one log entry did not fit in the free memory");
    }
  }

  /** The same for bytes that the entry keeps. */
  void charge(long bytes) {
    requireRoom(bytes);
    bytesLeft -= bytes;
  }

  void add(int database, Object... arguments) {
    addCommand(database, RespCommands.argv(arguments));
  }

  /** Adds a command whose arguments are byte arrays or pages. */
  void addCommand(int database, Object[] argv) {
    long bytes = 0;
    for (Object argument : argv) {
      int length = RespCommands.lengthOf(argument);
      addedBytes += length;
      bytes += ARGUMENT_BYTES + Math.min(length, freeArgumentBytes);
      freeArgumentBytes = Math.max(freeArgumentBytes, length);
    }
    if (!addsState && !unused.isEmpty()) {
      noteUses(database, argv);
    }
    charge(bytes);
    calls.add(new Call(database, argv));
  }

  /**
   * Adds the records that set or delete a whole key. They are dropped if the item overwrites or
   * deletes that key before another record uses it.
   */
  void addState(int database, byte[] key, Runnable records) {
    dropState(database, key);
    int from = calls.size();
    long addedBefore = addedBytes;
    long leftBefore = bytesLeft;
    addsState = true;
    try {
      records.run();
    } finally {
      addsState = false;
    }
    if (addedBytes - addedBefore >= MIN_TRACKED_BYTES) {
      unused.put(key, new State(database, from, calls.size(), leftBefore - bytesLeft));
    }
  }

  private void dropState(int database, byte[] key) {
    State state = unused.remove(key);
    if (state != null && state.database == database) {
      Collections.fill(calls.subList(state.from, state.to), DROPPED);
      bytesLeft += state.chargedBytes;
    }
  }

  /** Any argument may be a key, and two commands use keys that they do not name. */
  private void noteUses(int database, Object[] argv) {
    byte[] name = (byte[]) argv[0];
    if (Ascii.equalsIgnoreCase(name, "SORT") || Ascii.equalsIgnoreCase(name, "SWAPDB")) {
      unused.clear();
    }
    boolean deletes = Ascii.equalsIgnoreCase(name, "DEL") || Ascii.equalsIgnoreCase(name, "UNLINK");
    for (int i = 1; i < argv.length; i++) {
      if (argv[i] instanceof byte[] key) {
        if (deletes) {
          dropState(database, key);
        } else {
          unused.remove(key);
        }
      }
    }
  }

  /** Adds a command that ends with a list of arguments, unless that is empty. */
  void addVariadic(int database, List<?> tail, Object... head) {
    if (!tail.isEmpty()) {
      List<Object> all = new ArrayList<>(List.of(head));
      all.addAll(tail);
      add(database, all.toArray());
    }
  }

  void require(String requirement) {
    requirements.add(requirement);
  }

  SortedSet<String> requirements() {
    return requirements;
  }

  /**
   * Encodes and removes the records, as one transaction if that is wanted and there are several.
   */
  void moveTo(RespCommands output, boolean atomic) {
    calls.removeIf(DROPPED::equals);
    boolean wraps = atomic && calls.size() > 1;
    if (wraps) {
      output.add(MULTI);
    }
    calls.forEach(call -> output.add(call.database, call.argv));
    if (wraps) {
      output.add(EXEC);
    }
    discard();
  }

  void discard() {
    if (!calls.isEmpty()) {
      calls = new ArrayList<>();
      unused.clear();
    }
  }
}
