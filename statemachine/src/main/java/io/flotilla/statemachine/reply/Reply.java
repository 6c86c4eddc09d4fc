package io.flotilla.statemachine.reply;

import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.PagedBytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A command's reply, independent of any encoding.
 *
 * <p>A command builds one logical reply, and the connection's protocol determines the bytes: RESP3
 * has types for maps, sets, doubles and nulls, which RESP2 flattens. There are therefore more reply
 * types than RESP2 can express. The encoder in {@code node.resp} and the script bridge switch over
 * this sealed type exhaustively.
 *
 * <p>Replies are immutable by convention: their arrays are never written after construction, and
 * may be shared with the keyspace only if the keyspace never modifies them in place.
 */
public sealed interface Reply {

  /** {@code +OK}. */
  Simple OK = new Simple("OK");

  /** {@code +QUEUED}, the reply to a command inside MULTI. */
  Simple QUEUED = new Simple("QUEUED");

  /** {@code +PONG}. */
  Simple PONG = new Simple("PONG");

  /** The missing value: {@code $-1} in RESP2, {@code _} in RESP3. */
  Nil NIL = new Nil();

  /** The missing array: {@code *-1} in RESP2, {@code _} in RESP3. */
  NilArray NIL_ARRAY = new NilArray();

  /** Zero, also Redis's "no". */
  Int ZERO = new Int(0);

  /** One, also Redis's "yes". */
  Int ONE = new Int(1);

  /** An empty array. */
  Array EMPTY_ARRAY = new Array(List.of());

  /** An empty map. */
  Map EMPTY_MAP = new Map(List.of());

  /** An empty set. */
  Set EMPTY_SET = new Set(List.of());

  /** An empty bulk string. */
  Bulk EMPTY_BULK = new Bulk(new byte[0]);

  /** See {@link Deferred}. */
  Deferred DEFERRED = new Deferred();

  /** A status line; the text contains neither CR nor LF. */
  record Simple(String text) implements Reply {}

  /**
   * An error; the text begins with its upper-case code, as in {@code "WRONGTYPE Operation …"}. A
   * text that carries user bytes is Latin-1 (one char, one byte); the encoder turns CR and LF into
   * spaces.
   */
  record Error(String text) implements Reply {
    /** The code: the text up to the first space. */
    public String code() {
      int space = text.indexOf(' ');
      return space < 0 ? text : text.substring(0, space);
    }
  }

  /** A signed 64-bit integer. */
  record Int(long value) implements Reply {}

  /** A binary-safe string: an array, or the pages of a long stored string. Compared by identity. */
  final class Bulk implements Reply {
    private final byte[] array;
    private final @Nullable PagedBytes pages;

    /** Wraps these bytes without copying. */
    public Bulk(byte[] bytes) {
      this.array = bytes;
      this.pages = null;
    }

    /** Wraps these pages without copying. */
    public Bulk(PagedBytes pages) {
      this.array = EMPTY_BULK.array;
      this.pages = pages;
    }

    public int length() {
      return pages == null ? array.length : pages.length();
    }

    /** Null unless the string is in pages. */
    public @Nullable PagedBytes pages() {
      return pages;
    }

    /** The string in one array. Every call copies a string that has {@link #pages}. */
    public byte[] bytes() {
      return pages == null ? array : pages.toArray();
    }

    @Override
    @SuppressWarnings("ReferenceEquality") // never used as a key
    public boolean equals(@Nullable Object other) {
      return other instanceof Bulk bulk && array == bulk.array && pages == bulk.pages;
    }

    @Override
    public int hashCode() {
      return length();
    }

    @Override
    public String toString() {
      return "Bulk[length=" + length() + "]";
    }
  }

  /** A missing value. */
  record Nil() implements Reply {}

  /** A missing array. */
  record NilArray() implements Reply {}

  /** An ordered list of replies. */
  record Array(List<? extends Reply> elements) implements Reply {}

  /** Alternating keys and values: a map in RESP3, a flat array in RESP2. */
  record Map(List<? extends Reply> keysAndValues) implements Reply {}

  /** Distinct elements: a set in RESP3, an array in RESP2. */
  record Set(List<? extends Reply> elements) implements Reply {}

  /**
   * Pairs in order, flattened as first, second, first, second …: an array of two-element arrays in
   * RESP3, a flat array in RESP2 (as {@code ZRANGE … WITHSCORES} and {@code HRANDFIELD …
   * WITHVALUES} do).
   */
  record Pairs(List<? extends Reply> firstsAndSeconds) implements Reply {}

  /**
   * Alternating keys and values: a map in RESP3, an array of two-element arrays in RESP2 (as in the
   * reply of {@code XREAD}).
   */
  record MapOfPairs(List<? extends Reply> keysAndValues) implements Reply {}

  /**
   * A double: {@code ,1.5} in RESP3, a bulk string in RESP2.
   *
   * @param digits its text if that differs from {@link Doubles#format}, as for coordinates, which
   *     have more digits; otherwise null
   */
  record Double(double value, @Nullable String digits) implements Reply {
    /** Creates a double in Redis's default format. */
    public Double(double value) {
      this(value, null);
    }

    /** Creates a double with this exact text. */
    public static Double written(double value, String digits) {
      return new Double(value, digits.equals(Doubles.format(value)) ? null : digits);
    }

    /** Its text, in both protocols. */
    public String text() {
      return digits == null ? Doubles.format(value) : digits;
    }
  }

  /** A boolean: {@code #t} in RESP3, 1 or 0 in RESP2. */
  record Bool(boolean value) implements Reply {}

  /** An integer beyond 64 bits, in decimal digits: {@code (} in RESP3, a bulk string in RESP2. */
  record BigNumber(String digits) implements Reply {}

  /**
   * Text with a three-letter format ({@code txt}, {@code mkd}): {@code =} in RESP3, a bulk string
   * in RESP2.
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Verbatim(String format, byte[] bytes) implements Reply {}

  /**
   * A reply whose two forms differ in more than their encoding, as for {@code JSON.NUMINCRBY}. It
   * holds both, because the log does not record the client's protocol.
   */
  record ByProtocol(Reply resp2, Reply resp3) implements Reply {}

  /** Out-of-band data: {@code >} in RESP3, an array in RESP2. */
  record Push(List<? extends Reply> elements) implements Reply {}

  /**
   * Not run: this shard does not own the slot at this point in the log. The node converts it to
   * {@code MOVED} or {@code CLUSTERDOWN}; it never reaches an encoder.
   */
  record Elsewhere(int slot) implements Reply {}

  /**
   * No reply yet: the client is blocked, and a later entry produces the reply. It never reaches an
   * encoder.
   */
  record Waits() implements Reply {}

  /**
   * Not run: the entry's budget was exhausted. The node proposes the request again in a later
   * entry; it never reaches an encoder.
   */
  record Deferred() implements Reply {}

  /** An outcome of a forwarded command that its sender handles; it never reaches an encoder. */
  sealed interface Forwarding extends Reply {}

  /** The reason why a forwarded command has no reply. */
  enum NoReply implements Forwarding {
    /** Neither this command nor a later one of its run has run or will run under its number. */
    SKIPPED,
    /** Like {@link #SKIPPED}, because the shard lacks a script that another shard may have. */
    MISSING_SCRIPT,
    /** Like {@link #SKIPPED}, because a script needs a key that is locked or on another shard. */
    NEEDS_COORDINATOR,
    /** This copy did not run, because the previous command of its run has not been applied. */
    OUT_OF_ORDER,
    /** This copy did not run, because its sender is not registered. */
    UNKNOWN_SENDER,
    /** An earlier copy may have run, and this replica does not have its reply. */
    LOST
  }

  /**
   * A forwarded command blocked, and its wait ended without any effect.
   *
   * @param retryArgv the command that continues the wait
   * @param timeoutReply the reply for a client that no longer waits
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Unblocked(byte[][] retryArgv, Reply timeoutReply) implements Forwarding {}

  /** An integer reply. Common values are shared. */
  static Int integer(long value) {
    return value == 0 ? ZERO : value == 1 ? ONE : new Int(value);
  }

  /** Redis's yes and no: 1 and 0 in both protocols. */
  static Int yesNo(boolean yes) {
    return yes ? ONE : ZERO;
  }

  /** A bulk string over these bytes, which are not copied. */
  static Bulk bulk(byte[] bytes) {
    return new Bulk(bytes);
  }

  /** A bulk string of Latin-1 text. */
  static Bulk bulk(String text) {
    return new Bulk(text.getBytes(java.nio.charset.StandardCharsets.ISO_8859_1));
  }

  /** An array of these elements. */
  static Array array(List<? extends Reply> elements) {
    return elements.isEmpty() ? EMPTY_ARRAY : new Array(elements);
  }

  /** An array of these elements. */
  static Array array(Reply... elements) {
    return new Array(List.of(elements));
  }

  /** An error with this text, which starts with the error code. */
  static Error error(String text) {
    return new Error(text);
  }

  /** The reply to TIME at this many Unix microseconds. */
  static Reply time(long micros) {
    return array(bulk(Long.toString(micros / 1_000_000)), bulk(Long.toString(micros % 1_000_000)));
  }
}
