package io.flotilla.node.resp;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.heap.ReplyParts;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.reply.Reply;
import java.nio.charset.StandardCharsets;
import java.util.AbstractList;
import java.util.List;

/**
 * Encodes replies as RESP2 or RESP3.
 *
 * <p>It writes into a plain array that it borrows from its event loop for the first reply of a
 * flush and returns after the last, so idle connections hold no buffer. The array goes to the sink
 * early when it is full, and a long string goes to the sink directly, in stream order.
 * Single-threaded.
 *
 * <p>Based on the RESP3 specification and on what Redis actually sends (a null array is {@code _}
 * in RESP3 but {@code *-1} in RESP2; scores are {@code ,1.5} or a bulk string).
 */
final class ReplyEncoder {
  /** Receives the encoded bytes, in order. */
  interface Sink {
    /** Accepts a range of an array, which it must copy before returning. */
    void bytes(byte[] array, int offset, int length);

    /** Accepts a range of a string in pages. */
    default void pages(PagedBytes pages, int offset, int length) {
      pages.forEachRun(offset, offset + length, this::bytes);
    }
  }

  /**
   * The array's size: enough for a pipeline of small replies, and a good size for one write call.
   */
  static final int BUFFER_BYTES = 32 << 10;

  /** Bulk strings of at least this length bypass the array. */
  static final int BYPASS_BYTES = 16 << 10;

  /** Enough for a type byte, the longest number and CRLF. */
  private static final int HEADER_BYTES = 24;

  /** The decimal digits of 00 to 99. */
  private static final byte[] DIGITS = twoDigits();

  private final BufferPool pool;
  private final Sink sink;
  private byte[] out = BufferPool.NONE;
  private int length;
  private long spilledBytes;

  ReplyEncoder(BufferPool pool, Sink sink) {
    this.pool = pool;
    this.sink = sink;
  }

  /** Encodes a reply. */
  void write(Reply reply, Protocol protocol) {
    List<? extends Reply> elements = begin(reply, protocol);
    for (int i = 0, n = elements.size(); i < n; i++) {
      Reply element = elements.get(i);
      if (element instanceof Reply.Bulk bulk) {
        bulk(bulk);
      } else {
        write(element, protocol);
      }
    }
  }

  /** Encodes a reply without its elements, and returns the elements, which must be encoded next. */
  List<? extends Reply> begin(Reply reply, Protocol protocol) {
    boolean resp3 = protocol == Protocol.RESP3;
    switch (reply) {
      case Reply.Simple simple -> line('+', simple.text());
      case Reply.Error error -> line('-', error.text());
      case Reply.Int number -> header(':', number.value());
      case Reply.Bulk bulk -> bulk(bulk);
      case Reply.Nil nil -> constant(resp3 ? NULL : NULL_BULK);
      case Reply.NilArray nil -> constant(resp3 ? NULL : NULL_ARRAY);
      case Reply.Array array -> {
        return aggregate('*', array.elements());
      }
      case Reply.Map map -> {
        return resp3 ? map(map.keysAndValues()) : aggregate('*', map.keysAndValues());
      }
      case Reply.Set set -> {
        return aggregate(resp3 ? '~' : '*', set.elements());
      }
      case Reply.Pairs pairs -> {
        return aggregate('*', resp3 ? asPairs(pairs.firstsAndSeconds()) : pairs.firstsAndSeconds());
      }
      case Reply.MapOfPairs map -> {
        return resp3 ? map(map.keysAndValues()) : aggregate('*', asPairs(map.keysAndValues()));
      }
      case Reply.Double number -> {
        byte[] text = latin1(number.text());
        if (resp3) {
          line(',', text);
        } else {
          bulk(text);
        }
      }
      case Reply.Bool bool ->
          constant(bool.value() ? (resp3 ? TRUE : ONE) : (resp3 ? FALSE : ZERO));
      case Reply.BigNumber number -> {
        if (resp3) {
          line('(', number.digits());
        } else {
          bulk(latin1(number.digits()));
        }
      }
      case Reply.Verbatim verbatim -> {
        beginString(verbatim, verbatim.bytes().length, protocol);
        raw(verbatim.bytes(), 0, verbatim.bytes().length);
        endString();
      }
      case Reply.Push push -> {
        return aggregate(resp3 ? '>' : '*', push.elements());
      }
      case Reply.ByProtocol forms -> {
        return begin(resp3 ? forms.resp3() : forms.resp2(), protocol);
      }
      case Reply.Elsewhere elsewhere ->
          throw new IllegalStateException(
              "slot "
                  + elsewhere.slot()
                  + " is not owned here: the session must convert this to a redirect");
      case Reply.Forwarding forwarding ->
          throw new IllegalArgumentException("not a reply for a client: " + forwarding);
      case Reply.Deferred deferred ->
          throw new IllegalArgumentException("a deferred request has no reply yet");
      case Reply.Waits waits ->
          throw new IllegalStateException("a blocked client has no reply yet");
    }
    return List.of();
  }

  /** Begins a bulk or verbatim string; {@link #raw} and {@link #endString} must follow. */
  void beginString(Reply string, int bytes, Protocol protocol) {
    if (protocol == Protocol.RESP3 && string instanceof Reply.Verbatim verbatim) {
      header('=', bytes + 4L);
      constant(latin1(verbatim.format()));
      constant(COLON);
    } else {
      header('$', bytes);
    }
  }

  /** Writes a part of a bulk or verbatim string. */
  void raw(Reply string, int offset, int count) {
    Object content = requireNonNull(ReplyParts.string(string));
    if (content instanceof PagedBytes pages) {
      spill();
      sink.pages(pages, offset, count);
      spilledBytes += count;
    } else {
      raw((byte[]) content, offset, count);
    }
  }

  void raw(byte[] bytes, int offset, int count) {
    if (count >= BYPASS_BYTES) {
      spill();
      sink.bytes(bytes, offset, count);
      spilledBytes += count;
      return;
    }
    reserve(count);
    System.arraycopy(bytes, offset, out, length, count);
    length += count;
  }

  void endString() {
    constant(CRLF);
  }

  /** How many bytes have been encoded so far. */
  long position() {
    return spilledBytes + length;
  }

  /** Passes the remaining bytes to the sink and returns the array to the pool. */
  void finish() {
    spill();
    if (out.length > 0) {
      pool.put(out);
      out = BufferPool.NONE;
    }
  }

  private List<? extends Reply> aggregate(char type, List<? extends Reply> elements) {
    header(type, elements.size());
    return elements;
  }

  private List<? extends Reply> map(List<? extends Reply> keysAndValues) {
    header('%', keysAndValues.size() / 2);
    return keysAndValues;
  }

  /** A view of the elements as two-element arrays. */
  private static List<Reply> asPairs(List<? extends Reply> elements) {
    return new AbstractList<>() {
      @Override
      public Reply get(int index) {
        return new Reply.Array(List.of(elements.get(2 * index), elements.get(2 * index + 1)));
      }

      @Override
      public int size() {
        return elements.size() / 2;
      }
    };
  }

  private void bulk(Reply.Bulk bulk) {
    PagedBytes pages = bulk.pages();
    if (pages == null) {
      bulk(bulk.bytes());
    } else {
      header('$', pages.length());
      raw(bulk, 0, pages.length());
      endString();
    }
  }

  private void bulk(byte[] bytes) {
    if (bytes.length < 100) {
      shortBulk(bytes);
    } else {
      header('$', bytes.length);
      raw(bytes, 0, bytes.length);
      endString();
    }
  }

  /** Writes a string whose length has one or two digits, with a single check for space. */
  private void shortBulk(byte[] bytes) {
    int count = bytes.length;
    reserve(count + HEADER_BYTES);
    byte[] to = out;
    int at = length;
    to[at++] = '$';
    if (count >= 10) {
      to[at++] = DIGITS[2 * count];
    }
    to[at++] = DIGITS[2 * count + 1];
    to[at++] = '\r';
    to[at++] = '\n';
    System.arraycopy(bytes, 0, to, at, count);
    at += count;
    to[at++] = '\r';
    to[at++] = '\n';
    length = at;
  }

  private void constant(byte[] bytes) {
    reserve(bytes.length);
    for (byte b : bytes) {
      out[length++] = b;
    }
  }

  /** Writes a line of text, replacing CR and LF with spaces. */
  private void line(char type, String text) {
    line(type, latin1(text));
  }

  private void line(char type, byte[] text) {
    int n = Math.min(text.length, BUFFER_BYTES - HEADER_BYTES); // no real reply line is that long
    reserve(n + 3);
    out[length++] = (byte) type;
    for (int i = 0; i < n; i++) {
      byte b = text[i];
      out[length++] = b == '\r' || b == '\n' ? (byte) ' ' : b;
    }
    out[length++] = '\r';
    out[length++] = '\n';
  }

  /** A type byte, a number and CRLF. */
  private void header(char type, long value) {
    reserve(HEADER_BYTES);
    byte[] to = out;
    int at = length;
    to[at++] = (byte) type;
    if (value >= 0 && value < 10) {
      to[at++] = (byte) ('0' + value);
    } else {
      at = digits(to, at, value);
    }
    to[at++] = '\r';
    to[at++] = '\n';
    length = at;
  }

  private static int digits(byte[] to, int at, long value) {
    long rest = value; // kept negative, so that Long.MIN_VALUE needs no special case
    if (value < 0) {
      to[at++] = '-';
    } else {
      rest = -value;
    }
    int size = 1;
    for (long bound = -10; size < 19 && rest <= bound; bound *= 10) {
      size++;
    }
    int i = at + size;
    while (rest <= -10) {
      int pair = (int) -(rest % 100);
      rest /= 100;
      to[--i] = DIGITS[2 * pair + 1];
      to[--i] = DIGITS[2 * pair];
    }
    if (i > at) {
      to[--i] = (byte) ('0' - rest);
    }
    return at + size;
  }

  private void reserve(int bytes) {
    if (out.length - length < bytes) {
      finish();
      out = pool.take(bytes);
    }
  }

  private void spill() {
    if (length > 0) {
      sink.bytes(out, 0, length);
      spilledBytes += length;
      length = 0;
    }
  }

  private static byte[] latin1(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }

  private static final byte[] CRLF = latin1("\r\n");
  private static final byte[] COLON = latin1(":");
  private static final byte[] NULL = latin1("_\r\n");
  private static final byte[] NULL_BULK = latin1("$-1\r\n");
  private static final byte[] NULL_ARRAY = latin1("*-1\r\n");
  private static final byte[] TRUE = latin1("#t\r\n");
  private static final byte[] FALSE = latin1("#f\r\n");
  private static final byte[] ONE = latin1(":1\r\n");
  private static final byte[] ZERO = latin1(":0\r\n");

  private static byte[] twoDigits() {
    byte[] digits = new byte[200];
    for (int i = 0; i < 100; i++) {
      digits[2 * i] = (byte) ('0' + i / 10);
      digits[2 * i + 1] = (byte) ('0' + i % 10);
    }
    return digits;
  }
}
