package io.flotilla.statemachine.commands.keys;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A BY or GET pattern of SORT, which finds a value for each element.
 *
 * <pre>
 *   #                  the element itself
 *   weight_*           the string at the key with the element in place of the first *
 *   object_*->name     a field of the hash at that key
 *   anything else      nothing
 * </pre>
 */
final class SortPattern {
  /** The steps for finding one key, which is a likely cache miss. */
  private static final int LOOKUP_STEPS = 32;

  /** The bytes of a key or field that are copied and hashed per step. */
  private static final int HASHED_BYTES_PER_STEP = 4;

  private final byte[] pattern;
  private final int wildcard;

  /** The end of the part that names the key. */
  private final int keyEnd;

  private final byte @Nullable [] field;

  SortPattern(byte[] pattern) {
    this.pattern = pattern;
    this.wildcard = SortPatterns.wildcardIndex(pattern);
    int arrow = wildcard + 1;
    while (arrow + 2 < pattern.length && !(pattern[arrow] == '-' && pattern[arrow + 1] == '>')) {
      arrow++;
    }
    boolean hasField = arrow + 2 < pattern.length;
    this.keyEnd = hasField ? arrow : pattern.length;
    this.field = hasField ? Arrays.copyOfRange(pattern, arrow + 2, pattern.length) : null;
  }

  /** Whether it stands for the element itself. */
  boolean isElement() {
    return pattern.length == 1 && pattern[0] == '#';
  }

  /** Whether all keys that it forms are in this slot. As in Redis, it is read as a glob pattern. */
  boolean staysInSlot(int slot) {
    int open = -1;
    boolean mayHaveTag = true;
    for (int i = 0; i < pattern.length; i++) {
      if ("*?[\\".indexOf(pattern[i]) >= 0) {
        return false;
      } else if (pattern[i] == '{' && open < 0) {
        open = i;
      } else if (pattern[i] == '}' && open >= 0 && mayHaveTag) {
        if (i > open + 1) {
          break;
        }
        mayHaveTag = false;
      }
    }
    return HashSlot.of(pattern) == slot;
  }

  boolean hasWildcard() {
    return wildcard >= 0;
  }

  /** Returns the element's value, or null if there is none. Reserves temporary memory for it. */
  byte @Nullable [] find(ReadContext context, byte[] element) {
    if (!hasWildcard()) {
      return isElement() ? element : null;
    }
    Meter meter = context.meter();
    long keyLength = keyEnd - 1L + element.length;
    meter.work(LOOKUP_STEPS + ((long) pattern.length + element.length) / HASHED_BYTES_PER_STEP);
    Value value = null;
    if (keyLength <= context.maxStringLength()) {
      byte[] key = key(element);
      context.countLookup(key);
      value = context.readAny(key);
    }
    if (field == null && value instanceof StringValue string) {
      reserve(meter, string.length());
      return string.bytes();
    }
    byte[] found = field != null && value instanceof HashValue hash ? hash.get(field) : null;
    reserve(meter, found == null ? 0 : found.length);
    return found;
  }

  /** The command that reads an element's value. The pattern must have a wildcard. */
  byte[][] lookup(byte[] element) {
    return field == null
        ? new byte[][] {Ascii.bytes("GET"), key(element)}
        : new byte[][] {Ascii.bytes("HGET"), key(element), field};
  }

  int length() {
    return pattern.length;
  }

  private static void reserve(Meter meter, long bytes) {
    meter.scratch(bytes);
    meter.work(bytes / Meter.BYTES_PER_STEP);
  }

  private byte[] key(byte[] element) {
    byte[] key = new byte[keyEnd - 1 + element.length];
    System.arraycopy(pattern, 0, key, 0, wildcard);
    System.arraycopy(element, 0, key, wildcard, element.length);
    System.arraycopy(pattern, wildcard + 1, key, wildcard + element.length, keyEnd - wildcard - 1);
    return key;
  }
}
