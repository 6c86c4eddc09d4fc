package io.flotilla.statemachine.log;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads the callers and the arguments of the items in one entry or message. Items with the same
 * caller share its parsed permissions. Not thread-safe.
 */
public final class ItemReader {
  private static final byte[][] SKIPPED = {};

  private final Function<String, Permissions> parser;
  private final boolean skipsArguments;
  private @Nullable Map<String, Permissions> callers;
  private long arrays;

  /**
   * Creates a reader.
   *
   * @param parser parses a caller's permissions, and may return a shared instance
   */
  public ItemReader(Function<String, Permissions> parser) {
    this(parser, false);
  }

  private ItemReader(Function<String, Permissions> parser, boolean skipsArguments) {
    this.parser = parser;
    this.skipsArguments = skipsArguments;
  }

  /** Returns a reader that only counts the arrays that another one would allocate. */
  static ItemReader counting() {
    return new ItemReader(text -> Permissions.ALL, true);
  }

  /** The number of commands and arguments so far. */
  long arrays() {
    return arrays;
  }

  Permissions caller(String text) {
    if (callers == null) {
      callers = new TreeMap<>();
    }
    return callers.computeIfAbsent(text, parser);
  }

  byte[][] argv(ByteSource source, long count) {
    if (count < 1 || !source.mayHave(count)) {
      throw new CorruptException(
          "invalid command: " + count + " arguments in " + source.remaining() + " bytes");
    }
    arrays += 1 + count;
    if (skipsArguments) {
      for (long i = 0; i < count; i++) {
        source.skipBlock();
      }
      return SKIPPED;
    }
    byte[][] argv = new byte[(int) count][];
    for (int i = 0; i < argv.length; i++) {
      argv[i] = source.block();
    }
    return argv;
  }
}
