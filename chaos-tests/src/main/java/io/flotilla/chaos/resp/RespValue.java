package io.flotilla.chaos.resp;

import java.util.List;

/** A RESP2 reply. */
public sealed interface RespValue {
  /** {@code +OK}. */
  record Simple(String text) implements RespValue {}

  /** {@code -ERR …}, without the dash. */
  record Failure(String text) implements RespValue {}

  /** {@code :7}. */
  record Number(long value) implements RespValue {}

  /** {@code $3 abc}; tests write text only. */
  record Bulk(String text) implements RespValue {}

  /** {@code $-1} and {@code *-1}. */
  record Null() implements RespValue {}

  /** {@code *2 …}. */
  record Array(List<RespValue> elements) implements RespValue {}

  /** Returns the text of a bulk or simple string; fails for any other type. */
  static String text(RespValue value) {
    return switch (value) {
      case Bulk bulk -> bulk.text();
      case Simple simple -> simple.text();
      default -> throw new AssertionError("expected a string, got " + value);
    };
  }

  /** Returns the value of an integer; fails for any other type. */
  static long number(RespValue value) {
    if (value instanceof Number number) {
      return number.value();
    }
    throw new AssertionError("expected an integer, got " + value);
  }

  /** Returns the elements of an array; fails for any other type. */
  static List<RespValue> elements(RespValue value) {
    if (value instanceof Array array) {
      return array.elements();
    }
    throw new AssertionError("expected an array, got " + value);
  }
}
