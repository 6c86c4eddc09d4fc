package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.Set;

/**
 * Describes where a command's keys are among its arguments. Source: Redis's key specifications.
 *
 * @param begin where the keys begin
 * @param find how to find them from there
 * @param flags what the command does to them
 */
public record KeySpec(Begin begin, Find find, Set<KeyFlag> flags) {
  /** Where the keys begin. */
  public sealed interface Begin {
    /** At this argument index. */
    record Index(int argIndex) implements Begin {}

    /** After this keyword, searched for from an index (if negative, backward from the end). */
    record Keyword(String token, int from) implements Begin {}

    /** Cannot be expressed as a key spec; the command's key finder is used. */
    record Unknown() implements Begin {}
  }

  /** How to find the keys from where they begin. */
  public sealed interface Find {
    /**
     * From the first key to {@code last} (relative to the first; if negative, to the end of the
     * arguments), every {@code step} arguments. If last is −1, {@code limit} divides the remaining
     * arguments: 2 means the first half.
     */
    record Range(int last, int step, int limit) implements Find {}

    /** The key count is at offset {@code count} and the first key at offset {@code first}. */
    record Number(int count, int first, int step) implements Find {}

    /** Cannot be expressed as a key spec. */
    record Unknown() implements Find {}
  }

  /** What a command does to a key, named as in {@code COMMAND INFO}. */
  public enum KeyFlag {
    /** Reads and changes. */
    RW,
    /** Reads. */
    RO,
    /** Overwrites without reading. */
    OW,
    /** Removes. */
    RM,
    /** Returns data from the value. */
    ACCESS,
    /** Changes the value in place. */
    UPDATE,
    /** Adds data without changing existing data. */
    INSERT,
    /** Deletes some or all of the value. */
    DELETE,
    /** Not a key, but hashed like one. */
    NOT_KEY,
    /** Some keys are not found by the specs. */
    INCOMPLETE,
    /** The flags depend on the arguments. */
    VARIABLE_FLAGS
  }

  /** One key at this index. */
  public static KeySpec at(int argIndex, KeyFlag... flags) {
    return range(argIndex, 0, 1, flags);
  }

  /**
   * Keys from an index to {@code last} (relative to that index; if negative, to the end), every
   * {@code step} arguments.
   */
  public static KeySpec range(int argIndex, int last, int step, KeyFlag... flags) {
    return new KeySpec(new Begin.Index(argIndex), new Find.Range(last, step, 0), inOrder(flags));
  }

  /** A key count at this index, followed by that many keys. */
  public static KeySpec numbered(int argIndex, KeyFlag... flags) {
    return numbered(argIndex, 1, flags);
  }

  /** A key count at this index, followed by that many keys, one every {@code step} arguments. */
  static KeySpec numbered(int argIndex, int step, KeyFlag... flags) {
    return new KeySpec(new Begin.Index(argIndex), new Find.Number(0, 1, step), inOrder(flags));
  }

  /** Keys that only the command's key finder can locate. */
  public static KeySpec unknown(KeyFlag... flags) {
    return new KeySpec(new Begin.Unknown(), new Find.Unknown(), inOrder(flags));
  }

  /** One key after a keyword. */
  public static KeySpec afterKeyword(String token, int from, KeyFlag... flags) {
    return new KeySpec(new Begin.Keyword(token, from), new Find.Range(0, 1, 0), inOrder(flags));
  }

  /** The first half of the arguments after a keyword. */
  public static KeySpec halfAfterKeyword(String token, int from, KeyFlag... flags) {
    return new KeySpec(new Begin.Keyword(token, from), new Find.Range(-1, 1, 2), inOrder(flags));
  }

  /**
   * Returns the flags in the order that {@code COMMAND INFO} shows, which is the same in every
   * process.
   */
  static Set<KeyFlag> inOrder(KeyFlag... flags) {
    EnumSet<KeyFlag> ordered = EnumSet.noneOf(KeyFlag.class);
    Collections.addAll(ordered, flags);
    return Collections.unmodifiableSet(ordered);
  }

  /**
   * Adds the argument indexes of the keys. Returns false if the arguments do not match the spec.
   */
  boolean find(byte[][] argv, IndexList indexes) {
    int first =
        switch (begin) {
          case Begin.Index index -> index.argIndex();
          case Begin.Keyword keyword -> indexAfterKeyword(argv, keyword);
          case Begin.Unknown unknown -> -1;
        };
    if (first < 0) {
      return true; // the optional keyword is absent
    }
    if (first >= argv.length) {
      return false;
    }
    return switch (find) {
      case Find.Range range -> {
        int last = range.last() >= 0 ? first + range.last() : argv.length + range.last();
        if (range.last() == -1 && range.limit() > 1) {
          last = first + (argv.length - first) / range.limit() - 1;
        }
        if (last >= argv.length || last < first) {
          yield false;
        }
        for (int argIndex = first; argIndex <= last; argIndex += range.step()) {
          indexes.add(argIndex);
        }
        yield true;
      }
      case Find.Unknown unknown -> true;
      case Find.Number number -> {
        int countIndex = first + number.count();
        if (countIndex >= argv.length) {
          yield false;
        }
        long keys = smallNumber(argv[countIndex]);
        long end = first + number.first() + (keys - 1) * number.step();
        if (keys < 0 || end >= argv.length) {
          yield false;
        }
        for (int i = 0; i < keys; i++) {
          indexes.add(first + number.first() + i * number.step());
        }
        yield true;
      }
    };
  }

  private static int indexAfterKeyword(byte[][] argv, Begin.Keyword keyword) {
    if (keyword.from() >= 0) {
      for (int i = keyword.from(); i < argv.length - 1; i++) {
        if (Ascii.equalsIgnoreCase(argv[i], keyword.token())) {
          return i + 1;
        }
      }
    } else {
      for (int i = argv.length + keyword.from(); i > 0; i--) {
        if (i < argv.length - 1 && Ascii.equalsIgnoreCase(argv[i], keyword.token())) {
          return i + 1;
        }
      }
    }
    return -1;
  }

  private static long smallNumber(byte[] bytes) {
    return Integers.isStrict(bytes) && bytes.length < 10 ? Integers.parseStrict(bytes) : -1;
  }

  /** Argument indexes of keys, in the order of the key specs. */
  public static final class IndexList {
    private int[] indexes = new int[8];
    private int count;

    /** Adds an index. */
    public void add(int argIndex) {
      if (count == indexes.length) {
        indexes = Arrays.copyOf(indexes, count * 2);
      }
      indexes[count++] = argIndex;
    }

    /** Returns the indexes in a new array. */
    public int[] toArray() {
      return Arrays.copyOf(indexes, count);
    }
  }
}
