package io.flotilla.statemachine.transcripts;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * A Redis server or Flotilla node on a loopback port, as a transcript's subject: one connection for
 * commands and one for keyspace notifications. The server needs {@code notify-keyspace-events EA}.
 */
public final class ServerSubject implements Subject, AutoCloseable {
  private static final AtomicLong MARKS = new AtomicLong();

  private final int protocol;
  private final RespConnection client;
  private final RespConnection listener;

  /** Connects with RESP2 or RESP3. */
  public ServerSubject(int port, int protocol) {
    this.protocol = protocol;
    this.client = new RespConnection(port);
    this.listener = new RespConnection(port);
    client.ask("HELLO", String.valueOf(protocol));
    listener.ask("PSUBSCRIBE", "*");
  }

  @Override
  public Reply answer(byte[][] argv) {
    return client.ask(argv);
  }

  /** Says a command without waiting for its answer ({@link #hear}). */
  public void say(byte[][] argv) {
    client.send(argv);
  }

  /** Sends what was said. */
  public void flush() {
    client.flush();
  }

  /** The next answer to what was said. */
  public Reply hear() {
    return client.receive();
  }

  @Override
  public void advance(long millis) {
    // the one place where time cannot be told: this is somebody else's clock
    long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
    for (long left = end - System.nanoTime(); left > 0; left = end - System.nanoTime()) {
      LockSupport.parkNanos(left);
    }
  }

  @Override
  public void fresh() {
    client.ask("FLUSHALL");
    events();
  }

  @Override
  public void listen(boolean on) {
    events();
  }

  @Override
  public List<String> events() {
    String end = "end-of-events-" + MARKS.getAndIncrement(); // all sessions hear all of them
    client.ask("PUBLISH", end, "");
    List<String> heard = new ArrayList<>();
    while (listener.receive() instanceof Reply.Array message) {
      String channel = text(message.elements().get(2));
      if (channel.equals(end)) {
        return heard;
      }
      if (!channel.startsWith("end-of-events")
          && message.elements().get(3) instanceof Reply.Bulk key) {
        heard.add(Transcript.event(channel.substring(channel.indexOf(':') + 1), key.bytes()));
      }
    }
    throw new IllegalStateException("a listener is told something that is no message");
  }

  @Override
  public Reply seen(Reply meant) {
    Reply reply = protocol == 2 ? Notation.resp2(meant) : Notation.resp3(meant);
    return client.takesAnyDigits() ? Notation.withoutDigits(reply) : reply;
  }

  /** From now on doubles count by their value: Redis 7.0 writes 17 digits, 7.2 the fewest. */
  public void anyDigits() {
    client.anyDigits();
  }

  private static String text(Reply reply) {
    return reply instanceof Reply.Bulk bulk ? Ascii.text(bulk.bytes()) : "";
  }

  @Override
  public void close() {
    client.close();
    listener.close();
  }
}
