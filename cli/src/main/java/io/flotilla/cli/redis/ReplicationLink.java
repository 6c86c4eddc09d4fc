package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.output.TerminalText;
import io.flotilla.proto.follow.StreamPosition;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Reads the replication stream of one master process on its own thread, and reconnects to it. The
 * thread never waits for Flotilla, so the master does not have to buffer the stream.
 *
 * <p>Invariant: the listener has received every change before {@link #position}.
 */
public final class ReplicationLink implements AutoCloseable {
  /** The reason of the {@link CliException} if the master does not allow replication. */
  public static final String REFUSED = "replication-refused";

  /** Short, because Redis's default backlog holds only a second of a busy stream. */
  private static final Duration FIRST_RETRY_DELAY = Duration.ofMillis(50);

  /** Each attempt can make the master fork. */
  private static final Duration MAX_RETRY_DELAY = Duration.ofSeconds(5);

  private static final Duration ACK_INTERVAL = Duration.ofMillis(500);

  private final Connector connector;
  private final ChangeListener listener;
  private final Thread thread =
      Thread.ofPlatform().name("replication").daemon().unstarted(this::run);

  private final AtomicLong deletions = new AtomicLong();

  private volatile HostPort address;
  private volatile StreamPosition position;
  private volatile StreamPosition copied = StreamPosition.getDefaultInstance();
  private volatile long lastWriteOffset;
  private volatile boolean streaming;
  private volatile boolean closed;
  private volatile @Nullable Throwable failure;
  private volatile @Nullable RedisConnection stream;

  /** For COMMAND GETKEYS. Opened on demand by the link's thread. */
  private @Nullable RedisConnection lookups;

  private ReplicationLink(
      Connector connector, HostPort address, StreamPosition from, ChangeListener listener) {
    this.connector = connector;
    this.address = address;
    this.position = from;
    this.listener = listener;
  }

  public static ReplicationLink start(
      Connector connector, HostPort address, StreamPosition from, ChangeListener listener) {
    ReplicationLink link = new ReplicationLink(connector, address, from, listener);
    link.thread.start();
    return link;
  }

  /** Sets the address for the next reconnection. */
  public void setAddress(HostPort current) {
    address = current;
  }

  public StreamPosition position() {
    return position;
  }

  /** Notes that every change before this position is in the cluster or the checkpoint. */
  public void copied(StreamPosition upTo) {
    copied = upTo;
  }

  /** The offset after the last write that certainly came from a client. */
  public long lastWriteOffset() {
    return lastWriteOffset;
  }

  /** The number of deletions in copied databases, including expirations and evictions. */
  public long deletions() {
    return deletions.get();
  }

  /**
   * Whether the master is sending commands, as opposed to preparing or sending an RDB file.
   *
   * @throws IOException if the link is broken; it keeps trying to reconnect
   * @throws CliException if the master refuses it
   */
  public boolean isStreaming() throws IOException {
    return switch (failure) {
      case null -> streaming;
      case IOException e ->
          throw new IOException("replication from " + address + " failed: " + e.getMessage(), e);
      case CliException e -> throw e;
      case Throwable e -> throw new IllegalStateException("the replication thread failed", e);
    };
  }

  private void run() {
    Duration delay = FIRST_RETRY_DELAY;
    while (!closed) {
      try (RedisConnection connection = connector.open(address)) {
        stream = connection;
        replicate(connection);
      } catch (IOException e) {
        delay =
            streaming
                ? FIRST_RETRY_DELAY
                : Collections.min(List.of(delay.multipliedBy(2), MAX_RETRY_DELAY));
        failure = e;
      } catch (RuntimeException | Error e) {
        failure = e;
        return;
      } finally {
        streaming = false;
        closeLookups();
      }
      LockSupport.parkNanos(delay.toNanos());
    }
  }

  private void replicate(RedisConnection connection) throws IOException {
    ServerInfo server = ServerInfo.parse(address, connection.call("INFO").text());
    if (!server.runId().equals(position.getRunId()) || !server.isMaster()) {
      throw new IOException("the master has changed");
    }
    if (server.isFlotilla() && !server.isFollowableFlotilla()) {
      throw new CliException(
          ExitCode.REFUSED,
          REFUSED,
          "The stream of a Flotilla cluster needs a plain port and feature level 7.");
    }
    CommandKeys table = new CommandKeys(handshake(connection, "COMMAND"));
    synchronize(connection);
    RespReader in = connection.reader();
    long baseOffset = position.getOffset() - in.consumedBytes();
    ChangeParser parser =
        new ChangeParser(in, table, this::keysOf, listener, position.getSelectedDatabase());
    Thread.ofPlatform()
        .name("replication-acks")
        .daemon()
        .start(() -> acknowledge(connection, server.isFlotilla()));
    streaming = true;
    StreamPosition.Builder reached = position.toBuilder();
    while (!closed) {
      boolean isWrite = parser.next();
      long offset = baseOffset + in.consumedBytes();
      if (isWrite) {
        lastWriteOffset = offset;
      } else if (parser.wasDeletion()) {
        deletions.incrementAndGet();
      }
      position = reached.setOffset(offset).setSelectedDatabase(parser.selectedDatabase()).build();
    }
  }

  private void synchronize(RedisConnection connection) throws IOException {
    handshake(connection, "REPLCONF", "capa", "eof", "capa", "psync2");
    // Keys are read with SCAN. Redis 7 can omit them from the RDB file; older versions reject this.
    connection.tryCall("REPLCONF", "rdb-filter-only", "functions");
    StreamPosition from = position;
    String id = from.getReplicationId();
    String[] reply =
        handshake(
                connection,
                "PSYNC",
                id.isEmpty() ? "?" : id,
                id.isEmpty() ? "-1" : Long.toString(from.getOffset() + 1))
            .text()
            .split(" ", -1);
    failure = null;
    if (reply[0].equals("FULLRESYNC") && reply.length == 3) {
      connection.reader().skipRdb();
      listener.unknownKeysChanged(
          id.isEmpty()
              ? "replication from " + address + " has started"
              : "the backlog of "
                  + address
                  + " no longer has the missed writes (repl-backlog-size)");
      position =
          from.toBuilder()
              .setReplicationId(reply[1])
              .setOffset(RespReader.number(reply[2]))
              .build();
    } else if (!reply[0].equals("CONTINUE")) {
      throw RespReader.malformed();
    } else if (reply.length > 1 && !reply[1].equals(id)) {
      listener.unknownKeysChanged(address + " was a replica in the meantime");
      position = from.toBuilder().setReplicationId(reply[1]).build();
    }
  }

  private RedisReply handshake(RedisConnection connection, String... command) throws IOException {
    RedisReply reply = connection.tryCall(command);
    if (reply.isError() && !reply.isTemporaryError()) {
      String error = reply.text().replaceFirst(", with args beginning with.*", "").strip();
      throw new CliException(
          ExitCode.REFUSED,
          REFUSED,
          "The source at %s refused %s (%s)."
              .formatted(address, command[0], TerminalText.line(error)));
    }
    connection.check(reply, command[0]);
    return reply;
  }

  /**
   * Sends acknowledgments until the connection closes. A diskless master starts the stream only
   * after one. Redis always gets offset 0, so that WAIT and FAILOVER never rely on this replica.
   * Flotilla gets what has been copied, because it retains the rest and reports it as the lag.
   */
  private void acknowledge(RedisConnection connection, boolean isFlotilla) {
    try {
      while (true) {
        StreamPosition upTo = copied;
        boolean counts = isFlotilla && upTo.getReplicationId().equals(position.getReplicationId());
        connection.sendNow("REPLCONF", "ACK", Long.toString(counts ? upTo.getOffset() : 0));
        Thread.sleep(ACK_INTERVAL);
      }
    } catch (IOException | InterruptedException e) {
      connection.close(); // The reading thread reports the failure.
    }
  }

  private List<ByteString> keysOf(List<ByteString> command) throws IOException {
    if (lookups == null) {
      lookups = connector.open(address);
    }
    List<ByteString> request = RedisConnection.arguments("COMMAND", "GETKEYS");
    request.addAll(command);
    lookups.send(request);
    return lookups.receive().elements().stream().map(RedisReply::bytes).toList();
  }

  private void closeLookups() {
    if (lookups != null) {
      lookups.close();
      lookups = null;
    }
  }

  @Override
  public void close() {
    closed = true;
    RedisConnection open = stream;
    if (open != null) {
      open.close();
    }
    LockSupport.unpark(thread);
  }
}
