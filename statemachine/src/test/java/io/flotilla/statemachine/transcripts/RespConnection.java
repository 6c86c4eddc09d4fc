package io.flotilla.statemachine.transcripts;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.redis.RespFrame;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;

/** A {@link RespSocket} whose replies are the state machine's {@link Reply} values. */
public final class RespConnection implements AutoCloseable {
  private final RespSocket socket;
  private boolean anyDigits;

  /** Connects to a loopback port. */
  public RespConnection(int port) {
    this(port, TestTimeouts.WAIT);
  }

  /** Connects to a loopback port, with this timeout for each reply. */
  public RespConnection(int port, Duration timeout) {
    try {
      socket = new RespSocket(port, timeout);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Sends a command and reads its reply. */
  public Reply call(String... args) {
    byte[][] argv = new byte[args.length][];
    for (int i = 0; i < args.length; i++) {
      argv[i] = Ascii.bytes(args[i]);
    }
    return call(argv);
  }

  /** Sends a command and reads its reply. */
  public Reply call(byte[][] argv) {
    send(argv);
    flush();
    return receive();
  }

  /** Writes a command without waiting. */
  public void send(byte[][] argv) {
    try {
      socket.write(argv);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Sends the buffered commands. */
  public void flush() {
    try {
      socket.flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Whether the next reply or push has begun to arrive. */
  public boolean hasMore() {
    try {
      return socket.hasMore();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Reads one reply, or one push. */
  public Reply receive() {
    try {
      return replyOf(socket.readFrame());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Reply replyOf(RespFrame frame) {
    String rest = frame.header();
    List<Reply> elements = frame.elements().stream().map(this::replyOf).toList();
    return switch (frame.type()) {
      case '+' -> new Reply.Simple(rest);
      case '-' -> new Reply.Error(rest);
      case ':' -> new Reply.Int(Long.parseLong(rest));
      case '$' -> frame.isNull() ? Reply.NIL : Reply.bulk(frame.bytes());
      case '*' -> frame.isNull() ? Reply.NIL_ARRAY : Reply.array(elements);
      case '%' -> new Reply.Map(elements);
      case '~' -> new Reply.Set(elements);
      case '>' -> new Reply.Push(elements);
      case '_' -> Reply.NIL;
      case '#' -> new Reply.Bool(rest.equals("t"));
      case '(' -> new Reply.BigNumber(rest);
      case ',' -> number(rest);
      case '=' ->
          new Reply.Verbatim(frame.body().substring(0, 3), Ascii.bytes(frame.body().substring(4)));
      default -> throw new AssertionError(frame);
    };
  }

  /** Makes doubles compare by value, regardless of how many digits they are written with. */
  void anyDigits() {
    anyDigits = true;
  }

  boolean takesAnyDigits() {
    return anyDigits;
  }

  /**
   * Parses a double. One formatted differently from Flotilla's is not equal to it: Redis 7.0 writes
   * all 17 digits, so exchanges that show this are marked {@code @since 7.2}.
   */
  private Reply number(String text) {
    double value = text.endsWith("nan") ? Double.NaN : Doubles.parse(Ascii.bytes(text));
    return anyDigits || Double.isNaN(value)
        ? new Reply.Double(value)
        : Reply.Double.written(value, text);
  }

  @Override
  public void close() {
    try {
      socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
