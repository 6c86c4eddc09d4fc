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
  private static final AtomicLong MARKERS = new AtomicLong();

  private final int protocol;
  private final RespConnection client;
  private final RespConnection listener;

  /** Connects with RESP2 or RESP3. */
  public ServerSubject(int port, int protocol) {
    this.protocol = protocol;
    this.client = new RespConnection(port);
    this.listener = new RespConnection(port);
    client.call("HELLO", String.valueOf(protocol));
    listener.call("PSUBSCRIBE", "*");
  }

  @Override
  public Reply execute(byte[][] argv) {
    return client.call(argv);
  }

  /** Writes a command without waiting for its reply ({@link #receive}). */
  public void send(byte[][] argv) {
    client.send(argv);
  }

  /** Sends the buffered commands. */
  public void flush() {
    client.flush();
  }

  /** Reads the next reply. */
  public Reply receive() {
    return client.receive();
  }

  @Override
  public void advance(long millis) {
    // the server's clock cannot be set, so really wait
    long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
    for (long left = end - System.nanoTime(); left > 0; left = end - System.nanoTime()) {
      LockSupport.parkNanos(left);
    }
  }

  @Override
  public void reset() {
    client.call("FLUSHALL");
    events();
  }

  @Override
  public void listen(boolean on) {
    events();
  }

  @Override
  public List<String> events() {
    String end = "end-of-events-" + MARKERS.getAndIncrement(); // every session receives all markers
    client.call("PUBLISH", end, "");
    List<String> received = new ArrayList<>();
    while (listener.receive() instanceof Reply.Array message) {
      String channel = text(message.elements().get(2));
      if (channel.equals(end)) {
        return received;
      }
      if (!channel.startsWith("end-of-events")
          && message.elements().get(3) instanceof Reply.Bulk key) {
        received.add(Transcript.event(channel.substring(channel.indexOf(':') + 1), key.bytes()));
      }
    }
    throw new IllegalStateException("subscriber received something other than a message");
  }

  @Override
  public Reply asReceived(Reply logical) {
    Reply reply = protocol == 2 ? Notation.resp2(logical) : Notation.resp3(logical);
    return client.takesAnyDigits() ? Notation.withoutDigits(reply) : reply;
  }

  /** Makes doubles compare by value: Redis 7.0 writes 17 digits, and 7.2 the shortest form. */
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
