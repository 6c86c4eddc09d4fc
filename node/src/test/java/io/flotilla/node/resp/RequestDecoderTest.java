package io.flotilla.node.resp;

import static io.flotilla.node.resp.Requests.decode;
import static io.flotilla.node.resp.Requests.latin1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The decoder is the first code that any client reaches, including a hostile one. The same bytes
 * must decode to the same requests however they are split, and no input may cost more than the
 * limits allow.
 */
class RequestDecoderTest {
  private static final RequestLimits SMALL = new RequestLimits(1000, 2000);

  @Test
  void pipelinedRequestsComeOneByOne() throws ProtocolException {
    assertThat(decodeAll("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*1\r\n$4\r\nPING\r\nSET a 'b c'\r\n"))
        .containsExactly(List.of("GET", "k"), List.of("PING"), List.of("SET", "a", "b c"));
  }

  @Test
  void argumentsAreBinarySafe() throws ProtocolException {
    assertThat(decodeAll("*2\r\n$4\r\nECHO\r\n$6\r\n\r\n\0\u00ff$1\r\n"))
        .containsExactly(List.of("ECHO", "\r\n\0\u00ff$1"));
  }

  @Test
  void emptyRequestsAreIgnored() throws ProtocolException {
    assertThat(decodeAll("\r\n*0\r\n*-1\r\n*-10\r\n   \r\n\nPING\r\n"))
        .containsExactly(List.of("PING"));
  }

  @Test
  void emptyArgumentIsPreserved() throws ProtocolException {
    assertThat(decodeAll("*2\r\n$0\r\n\r\n$0\r\n\r\n")).containsExactly(List.of("", ""));
  }

  @Test
  void malformedRequestGetsRedisError() {
    for (String count :
        List.of("3000000000", "2147483648", "+1", "01", "-0", "", "9".repeat(20), "x")) {
      assertRejected("*" + count + "\r\n", "invalid multibulk length");
    }
    for (String length : List.of("-10", "x", "2000000000", "536870913", "", "+1")) {
      assertRejected("*1\r\n$" + length + "\r\n", "invalid bulk length");
    }
    assertRejected("*1\r\n:5\r\n", "expected '$', got ':'");
    assertRejected("*1\r\nPING\r\n", "expected '$', got 'P'");
    assertRejected("*3\r\n$3\r\nSET\r\n$1\r\nx\r\nfooz\r\n", "expected '$', got 'f'");
    assertRejected("set \"\"\"x\"\"\"\r\n", "unbalanced quotes in request");
    assertRejected("get 'a'b\r\n", "unbalanced quotes in request");
  }

  @Test
  void unterminatedLineIsRejected() {
    String endless = "\0".repeat(RequestLimits.MAX_LINE_BYTES + 1);
    assertRejected("*" + endless, "too big mbulk count string");
    assertRejected("*1\r\n$" + endless, "too big bulk count string");
    assertRejected("x" + endless, "too big inline request");
  }

  private static void assertRejected(String bytes, String message) {
    assertThatThrownBy(() -> decodeAll(bytes))
        .isInstanceOf(ProtocolException.class)
        .hasMessage(message);
  }

  @Test
  void unauthenticatedClientIsLimitedToShortRequests() throws ProtocolException {
    RequestDecoder unauthenticated = new RequestDecoder(RequestLimits.DEFAULTS, false);
    assertThatThrownBy(() -> decode(unauthenticated, latin1("*11\r\n"), List.of()))
        .hasMessage("unauthenticated multibulk length");
    RequestDecoder another = new RequestDecoder(RequestLimits.DEFAULTS, false);
    assertThatThrownBy(() -> decode(another, latin1("*1\r\n$16385\r\n"), List.of()))
        .hasMessage("unauthenticated bulk length");
    RequestDecoder known = new RequestDecoder(RequestLimits.DEFAULTS, false);
    known.authenticated(true);
    assertThat(decode(known, latin1("*11\r\n"), List.of())).isEmpty();
  }

  @Test
  void oversizedRequestIsSkippedAndNextOneDecodes() throws ProtocolException {
    RequestDecoder decoder = new RequestDecoder(SMALL, true);
    String value = "v".repeat(999);
    List<byte[]> tooMuch = List.of(latin1("MSET"), latin1(value), latin1(value), latin1(value));
    byte[] bytes =
        latin1(
            new String(Requests.multibulk(tooMuch), java.nio.charset.StandardCharsets.ISO_8859_1)
                + "*1\r\n$4\r\nPING\r\n");
    decoder.append(bytes, 0, bytes.length);
    assertThat(decoder.next()).isSameAs(RequestDecoder.DROPPED);
    assertThat(decoder.dropReason()).isEqualTo(ConnectionHandler.Drop.TOO_LARGE);
    assertThat(decoder.bufferedBytes()).isZero();
    assertThat(Requests.text(decoder.next())).containsExactly("PING");
    assertThat(decoder.next()).isNull();
  }

  @Test
  void requestDroppedMidwayIsReportedAtItsEnd() throws ProtocolException {
    RequestDecoder decoder = new RequestDecoder(RequestLimits.DEFAULTS, true);
    byte[] start = latin1("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$10\r\nabc");
    decoder.append(start, 0, start.length);
    assertThat(decoder.next()).isNull();
    decoder.drop(ConnectionHandler.Drop.OVERLOADED);
    decoder.releaseInput();
    assertThat(decoder.bufferedBytes()).isZero();
    byte[] rest = latin1("defghij\r\nPING\r\n");
    decoder.append(rest, 0, rest.length);
    assertThat(decoder.next()).isSameAs(RequestDecoder.DROPPED);
    assertThat(decoder.dropReason()).isEqualTo(ConnectionHandler.Drop.OVERLOADED);
    assertThat(Requests.text(decoder.next())).containsExactly("PING");
  }

  @Test
  void largeDeclaredLengthAllocatesLittle() throws ProtocolException {
    RequestDecoder decoder = new RequestDecoder(new RequestLimits(1L << 29, 1L << 30), true);
    byte[] bytes = latin1("*2147483647\r\n$536870912\r\nabc");
    decoder.append(bytes, 0, bytes.length);
    assertThat(decoder.next()).isNull();
    decoder.releaseInput();
    assertThat(decoder.bufferedBytes() + decoder.unread()).isLessThan(128 << 10);
  }

  @Test
  void millionArgumentsDecodeAsOneRequest() throws ProtocolException {
    int count = 1_100_000;
    byte[] bytes = latin1("*" + count + "\r\n" + "$1\r\nx\r\n".repeat(count));
    RequestDecoder decoder = new RequestDecoder(RequestLimits.DEFAULTS, true);
    decoder.append(bytes, 0, bytes.length);
    byte[][] request = decoder.next();
    assertThat(request).hasNumberOfRows(count);
    assertThat(decoder.cost()).isEqualTo(count * (1L + RequestDecoder.COST_PER_ARGUMENT));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 7, 100, 65536, 100_000})
  void longArgumentDecodesFromChunks(int chunk) throws ProtocolException {
    String value = "0123456789".repeat(30_000);
    byte[] bytes = Requests.multibulk(List.of(latin1("SET"), latin1("k"), latin1(value)));
    List<Integer> chunks = java.util.Collections.nCopies(bytes.length / chunk + 1, chunk);
    assertThat(decode(new RequestDecoder(RequestLimits.DEFAULTS, true), bytes, chunks))
        .containsExactly(List.of("SET", "k", value));
  }

  @Property
  void anySplitOfTheBytesGivesTheSameRequests(
      @ForAll("requests") List<List<byte[]>> requests,
      @ForAll List<@net.jqwik.api.constraints.IntRange(min = 1, max = 40) Integer> chunks)
      throws ProtocolException {
    var bytes = new java.io.ByteArrayOutputStream();
    for (List<byte[]> request : requests) {
      bytes.writeBytes(Requests.multibulk(request));
    }
    List<List<String>> expected =
        requests.stream().map(r -> Requests.text(r.toArray(new byte[0][]))).toList();
    assertThat(
            decode(new RequestDecoder(RequestLimits.DEFAULTS, true), bytes.toByteArray(), chunks))
        .isEqualTo(expected);
  }

  @Property(tries = 5000)
  void garbageYieldsOnlyRequestsOrProtocolError(
      @ForAll("garbage") String garbage,
      @ForAll List<@net.jqwik.api.constraints.IntRange(min = 1, max = 9) Integer> chunks) {
    byte[] bytes = latin1(garbage);
    String whole = outcome(bytes, List.of());
    assertThat(outcome(bytes, chunks)).isEqualTo(whole);
  }

  /** The requests up to the first protocol error, followed by its message. */
  private static String outcome(byte[] bytes, List<Integer> chunks) {
    StringBuilder outcome = new StringBuilder();
    RequestDecoder decoder = new RequestDecoder(SMALL, true);
    int at = 0;
    try {
      for (int i = 0; at < bytes.length; i++) {
        int chunk =
            i < chunks.size() ? Math.min(chunks.get(i), bytes.length - at) : bytes.length - at;
        decoder.append(bytes, at, chunk);
        for (byte[][] request = decoder.next(); request != null; request = decoder.next()) {
          outcome.append(Requests.text(request)).append('\n');
        }
        decoder.releaseInput();
        at += chunk;
      }
    } catch (ProtocolException e) {
      outcome.append(e.getMessage());
    }
    return outcome.toString();
  }

  @Provide
  static Arbitrary<List<List<byte[]>>> requests() {
    return Arbitraries.bytes()
        .array(byte[].class)
        .ofMaxSize(50)
        .list()
        .ofMinSize(1)
        .ofMaxSize(6)
        .list()
        .ofMaxSize(8);
  }

  /** Generates bytes that often start out as valid protocol. */
  @Provide
  static Arbitrary<String> garbage() {
    return Arbitraries.frequencyOf(
            net.jqwik.api.Tuple.of(
                6,
                Arbitraries.of("*1\r\n", "*2\r\n", "$1\r\nx\r\n", "$3\r\nGET\r\n", "$0\r\n\r\n")),
            net.jqwik.api.Tuple.of(
                3,
                Arbitraries.of(
                    "*", "$", "\r\n", "\n", "\r", "\"", "'", "\\x4", " ", "-1", "3", "\0")),
            net.jqwik.api.Tuple.of(
                1, Arbitraries.strings().withCharRange('\0', '\u00ff').ofMaxLength(4)))
        .list()
        .ofMaxSize(30)
        .map(parts -> String.join("", parts));
  }

  private static List<List<String>> decodeAll(String bytes) throws ProtocolException {
    return decode(new RequestDecoder(RequestLimits.DEFAULTS, true), latin1(bytes), List.of());
  }
}
