package io.flotilla.node.resp;

import io.flotilla.node.heap.HeapSize;
import java.util.Arrays;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decodes a connection's bytes into requests: arrays of bulk strings, and inline commands.
 *
 * <pre>
 *   *2 CRLF $3 CRLF GET CRLF $1 CRLF k CRLF      a multibulk request: GET k
 *   GET k LF                                     the same, inline
 * </pre>
 *
 * <p>A request may be split across reads in any way, and one read may contain many requests. {@link
 * #append} lends bytes to the decoder, {@link #next} parses complete requests from them, and {@link
 * #releaseInput} copies the remainder for the next read. Three things make it both fast and safe:
 *
 * <ul>
 *   <li>It reads a plain array, not a socket buffer. If nothing was left over, that array is the
 *       caller's scratch buffer, shared by all connections of an event loop, so an idle connection
 *       holds no buffer.
 *   <li>An incomplete argument is accumulated in its own array, so a large value is not rescanned
 *       or recopied on each read.
 *   <li>A request is rejected, or waits for its {@link Memory}, based on its declared lengths,
 *       before it is buffered (see {@link RequestLimits}).
 * </ul>
 *
 * <p>It accepts what Redis accepts, which is slightly more than the specification: any byte can
 * replace the LF after a CR, or the CRLF after an argument. After a {@link ProtocolException} the
 * decoder must not be used again. Single-threaded.
 */
public final class RequestDecoder {
  /**
   * Returned by {@link #next} for a well-formed request that was too large to keep. Compared by
   * identity.
   */
  static final byte[][] DROPPED = new byte[0][];

  /** The source of the memory for requests. */
  interface Memory {
    /**
     * Whether the current request may grow to this much heap. If not, {@link #next} returns null
     * and asks again in its next call.
     *
     * @param isOneWord whether it is a command such as EXEC, which may free memory
     */
    boolean admits(long heapBytes, boolean isOneWord);
  }

  /** Above the length of EXEC, DISCARD, UNWATCH and RESET. */
  private static final int MAX_WORD_BYTES = 16;

  /** Overhead of an argument beyond its bytes: the array header and the reference to it. */
  static final int COST_PER_ARGUMENT = 24;

  private static final byte[] EMPTY = new byte[0];
  private static final byte[][] NO_ARGUMENTS = new byte[0][];

  /**
   * An argument's array is allocated up front up to this size; a longer one once that much has
   * arrived.
   */
  private static final int INITIAL_ARGUMENT_BYTES = 64 << 10;

  /** The argv array is allocated up front up to this size, for the same reason. */
  private static final int INITIAL_ARGUMENTS = 64;

  /** The array of a longer argument is allocated on another thread. */
  private static final int HUGE_BYTES = 32 << 20;

  private final RequestLimits limits;
  private final SocketSettings sockets;
  private final Memory memory;

  private boolean authenticated;

  /** The available bytes: {@code window[at..end)}. Borrowed unless {@link #owned} is set. */
  private byte[] window = EMPTY;

  private int at;
  private int end;
  private boolean owned;

  /**
   * How far from {@link #at} the search for the line end has progressed, so that no byte is
   * searched twice.
   */
  private int searched;

  /** Arguments still to come; 0 between requests. */
  private int missing;

  private byte[][] argv = NO_ARGUMENTS;
  private int argc;

  /** The length of the argument being read; -1 until its length line has arrived. */
  private int bulk = -1;

  /** How much of the argument being read has been moved to {@link #partial}. */
  private int filled;

  private byte @Nullable [] partial;

  private @Nullable Supplier<byte[]> growth;

  /** The reason the current request is being discarded; null if it is kept. */
  private ConnectionHandler.@Nullable Drop dropping;

  private ConnectionHandler.Drop lastDrop = ConnectionHandler.Drop.TOO_LARGE;

  /** The cost of the current request, according to its declared lengths. */
  private long cost;

  /** The heap that {@link #memory} has admitted for the current request. */
  private long heapBytes;

  /** The cost of the arguments in {@link #argv}. */
  private long argumentsCost;

  private long lastCost;
  private long appendedBytes;

  /**
   * Creates a decoder.
   *
   * @param authenticated whether the client may send long requests from the start, because no
   *     password is required
   */
  public RequestDecoder(RequestLimits limits, boolean authenticated) {
    this(limits, new SocketSettings(), (bytes, isOneWord) -> true, authenticated);
  }

  RequestDecoder(
      RequestLimits limits, SocketSettings sockets, Memory memory, boolean authenticated) {
    this.memory = memory;
    this.limits = limits;
    this.sockets = sockets;
    this.authenticated = authenticated;
  }

  /** Sets whether the client is authenticated. Until it is, only short requests are accepted. */
  public void authenticated(boolean value) {
    authenticated = value;
  }

  /**
   * Lends the decoder the next bytes of the stream.
   *
   * @param bytes read, never written; must not change until {@link #releaseInput}
   */
  public void append(byte[] bytes, int from, int length) {
    appendedBytes += length;
    if (at == end) {
      window = bytes;
      at = from;
      end = from + length;
      owned = false;
      return;
    }
    int kept = end - at;
    if (!owned || window.length - end < length) {
      byte[] grown = new byte[Math.max(kept + length, 2 * kept)];
      System.arraycopy(window, at, grown, 0, kept);
      window = grown;
      at = 0;
      end = kept;
      owned = true;
    }
    System.arraycopy(bytes, from, window, end, length);
    end += length;
  }

  /** Releases the array passed to {@link #append}, copying any unconsumed bytes. */
  public void releaseInput() {
    if (at == end) {
      window = EMPTY;
      at = 0;
      end = 0;
      owned = false;
    } else if (!owned || unread() < window.length / 4) {
      window = Arrays.copyOfRange(window, at, end);
      end -= at;
      at = 0;
      owned = true;
    }
  }

  boolean isAuthenticated() {
    return authenticated;
  }

  /** The number of bytes consumed so far. */
  long position() {
    return appendedBytes - unread();
  }

  /** The number of appended bytes not consumed yet. */
  public int unread() {
    return end - at;
  }

  /** The size of the array that holds the unread bytes. Call after {@link #releaseInput}. */
  int windowBytes() {
    return window.length;
  }

  /** The heap that the incomplete request may use, according to its declared lengths. */
  long heapBytes() {
    return heapBytes;
  }

  /** The input that is missing from the current argument, and needs no further memory. */
  int missingBytes() {
    return bulk < 0 ? 0 : bulk - filled;
  }

  /** The bytes of an incomplete request that are buffered outside the window. */
  long bufferedBytes() {
    return argumentsCost + (growth != null ? bulk : partial == null ? 0 : partial.length);
  }

  /**
   * The allocation for a huge argument, if the decoder is waiting for one. It may run on any
   * thread; see {@link #grown}.
   */
  @Nullable Supplier<byte[]> growth() {
    return growth;
  }

  /** Continues with the array from {@link #growth}, unless the request was dropped meanwhile. */
  void grown(byte[] whole) {
    if (growth != null) {
      partial = whole;
      growth = null;
    }
  }

  /** Discards the buffered part of the current request, and skips the rest of it. */
  void drop(ConnectionHandler.Drop reason) {
    dropping = reason;
    growth = null;
    argv = NO_ARGUMENTS;
    argc = 0;
    partial = null;
    argumentsCost = 0;
    heapBytes = 0;
  }

  /** Releases all buffered input. The decoder must not be used again. */
  void discard() {
    drop(ConnectionHandler.Drop.OVERLOADED);
    at = end;
    releaseInput();
  }

  /** The reason for the last {@link #DROPPED} returned by {@link #next}. */
  ConnectionHandler.Drop dropReason() {
    return lastDrop;
  }

  /** The memory cost, in bytes, of the last request returned by {@link #next}. */
  public long cost() {
    return lastCost;
  }

  /**
   * Returns the next request, which is never empty; {@link #DROPPED} for one that was too large to
   * keep; or null if more bytes are needed.
   *
   * @throws ProtocolException if the bytes are not a valid request
   */
  public byte @Nullable [][] next() throws ProtocolException {
    while (at < end || missing > 0) {
      if (missing == 0) {
        if (dropping != null) {
          return skipLine();
        }
        if (window[at] != '*') {
          byte[][] inline = inline();
          if (inline == null || inline.length > 0) {
            return inline;
          }
          continue; // an empty line is ignored
        }
        if (!beginMultibulk()) {
          return null;
        }
        continue; // possibly with the next request: a count of zero or less is ignored
      }
      if (bulk < 0 && !beginBulk()) {
        return null;
      }
      if (!bulkBody()) {
        return null;
      }
      if (--missing == 0) {
        return complete();
      }
    }
    return null;
  }

  private byte[][] complete() {
    lastCost = cost;
    byte[][] request = argv;
    if (dropping != null) {
      lastDrop = dropping;
      request = DROPPED;
    }
    argv = NO_ARGUMENTS;
    argc = 0;
    dropping = null;
    argumentsCost = 0;
    heapBytes = 0;
    return request;
  }

  /** Reads {@code *count}; false if the line is not complete. */
  private boolean beginMultibulk() throws ProtocolException {
    int cr = lineEnd("too big mbulk count string");
    if (cr < 0) {
      return false;
    }
    long count = number(at + 1, cr);
    if (count == NOT_A_NUMBER || count > RequestLimits.MAX_ARGUMENTS) {
      throw new ProtocolException("invalid multibulk length");
    }
    if (count > RequestLimits.MAX_UNAUTHENTICATED_ARGUMENTS && !authenticated) {
      throw new ProtocolException("unauthenticated multibulk length");
    }
    at = cr + 2;
    if (count > 0) {
      missing = (int) count;
      argv = new byte[(int) Math.min(count, INITIAL_ARGUMENTS)][];
      argc = 0;
      cost = 0;
      dropping = null;
    }
    return true;
  }

  /** Reads {@code $length}; false if the line is not complete. */
  private boolean beginBulk() throws ProtocolException {
    int cr = lineEnd("too big bulk count string");
    if (cr < 0) {
      return false;
    }
    if (window[at] != '$') {
      throw new ProtocolException("expected '$', got '" + (char) (window[at] & 0xff) + "'");
    }
    long length = number(at + 1, cr);
    if (length == NOT_A_NUMBER
        || length < 0
        || length > limits.maxBulkBytes()
        || length > Integer.MAX_VALUE - 64) {
      throw new ProtocolException("invalid bulk length");
    }
    if (length > RequestLimits.MAX_UNAUTHENTICATED_BULK_BYTES && !authenticated) {
      throw new ProtocolException("unauthenticated bulk length");
    }
    long argumentCost = length + COST_PER_ARGUMENT;
    if (cost + argumentCost > limits.maxRequestBytes() && dropping == null) {
      drop(ConnectionHandler.Drop.TOO_LARGE);
    }
    if (length > sockets.queryBufferBytes() && dropping == null) {
      throw ProtocolException.overQueryBuffer();
    }
    if (dropping == null
        && !admit(
            heapBytes + argumentCost + HeapSize.paddingOf(length),
            argc == 0 && missing == 1 && length <= MAX_WORD_BYTES)) {
      return false;
    }
    at = cr + 2;
    bulk = (int) length;
    filled = 0;
    partial = null;
    cost += argumentCost;
    return true;
  }

  private boolean admit(long bytes, boolean isOneWord) {
    boolean admitted = memory.admits(bytes, isOneWord);
    heapBytes = admitted ? bytes : heapBytes;
    return admitted;
  }

  /** Reads the argument and the two bytes after it; false if they have not all arrived. */
  private boolean bulkBody() {
    int available = end - at;
    if (partial == null && filled == 0 && available >= bulk + 2) {
      if (dropping == null) {
        put(Arrays.copyOfRange(window, at, at + bulk));
      }
      at += bulk + 2;
      bulk = -1;
      return true;
    }
    int take = Math.min(available, bulk - filled);
    byte[] begun = partial;
    int length = bulk;
    if (begun != null && length > HUGE_BYTES && begun.length < filled + take) {
      growth = () -> Arrays.copyOf(begun, length);
      return false;
    }
    if (take > 0) {
      if (dropping == null) {
        accumulate(take);
      }
      filled += take;
      at += take;
    }
    if (filled < bulk || end - at < 2) {
      return false;
    }
    at += 2;
    if (dropping == null) {
      byte[] whole = partial == null ? EMPTY : partial;
      put(whole.length == bulk ? whole : Arrays.copyOf(whole, bulk));
    }
    partial = null;
    bulk = -1;
    return true;
  }

  private void accumulate(int take) {
    byte[] into = partial;
    if (into == null) {
      into = new byte[Math.min(bulk, Math.max(take, INITIAL_ARGUMENT_BYTES))];
    } else if (into.length < filled + take) {
      into = Arrays.copyOf(into, bulk);
    }
    System.arraycopy(window, at, into, filled, take);
    partial = into;
  }

  private void put(byte[] argument) {
    if (argc == argv.length) {
      argv = Arrays.copyOf(argv, Math.min(2 * argc, argc + missing));
    }
    argv[argc++] = argument;
    argumentsCost += argument.length + COST_PER_ARGUMENT;
  }

  /** Reads an inline command; null if its line is not complete, an empty array if it is blank. */
  private byte @Nullable [][] inline() throws ProtocolException {
    int lf = find((byte) '\n', "too big inline request");
    if (lf < 0) {
      var unused =
          unread() > ConnectionMemory.OWN_BYTES && admit(RequestLimits.MAX_LINE_BYTES, false);
      return null;
    }
    int to = lf > at && window[lf - 1] == '\r' ? lf - 1 : lf;
    byte[][] arguments = InlineArguments.split(window, at, to);
    if (arguments == null) {
      throw new ProtocolException("unbalanced quotes in request");
    }
    long sum = 0;
    for (byte[] argument : arguments) {
      sum += argument.length + COST_PER_ARGUMENT;
    }
    if (!admit(sum, arguments.length == 1 && arguments[0].length <= MAX_WORD_BYTES)) {
      return null;
    }
    at = lf + 1;
    heapBytes = 0;
    lastCost = sum;
    return arguments;
  }

  /** Discards an inline command; null if its line is not complete. */
  private byte @Nullable [][] skipLine() {
    searched = 0;
    while (at < end) {
      if (window[at++] == '\n') {
        return complete();
      }
    }
    return null;
  }

  /** The index of the line's CR once the byte after it has arrived too; otherwise -1. */
  private int lineEnd(String tooLong) throws ProtocolException {
    int cr = find((byte) '\r', tooLong);
    if (cr < 0) {
      return -1;
    }
    if (cr + 1 >= end) {
      searched = cr - at;
      return -1;
    }
    return cr;
  }

  private int find(byte wanted, String tooLong) throws ProtocolException {
    byte[] bytes = window;
    for (int i = at + searched; i < end; i++) {
      if (bytes[i] == wanted) {
        searched = 0;
        return i;
      }
    }
    searched = end - at;
    if (searched > RequestLimits.MAX_LINE_BYTES) {
      throw new ProtocolException(tooLong);
    }
    return -1;
  }

  private static final long NOT_A_NUMBER = Long.MIN_VALUE;

  /**
   * Parses an integer in Redis's strict notation with at most 18 digits; anything longer exceeds
   * every limit here.
   */
  private long number(int from, int to) {
    boolean negative = from < to && window[from] == '-';
    int i = negative ? from + 1 : from;
    int digits = to - i;
    if (digits < 1 || digits > 18 || (window[i] == '0' && (digits > 1 || negative))) {
      return NOT_A_NUMBER;
    }
    long value = 0;
    for (; i < to; i++) {
      int digit = window[i] - '0';
      if (digit < 0 || digit > 9) {
        return NOT_A_NUMBER;
      }
      value = value * 10 + digit;
    }
    return negative ? -value : value;
  }
}
