package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A connection to one server of the source. A failure that a retry may cure is an {@link
 * IOException}, after which the connection is unusable; a rejection is a {@link CliException}.
 *
 * <p>One thread may send while another receives, and any thread may close it.
 */
public final class RedisConnection implements AutoCloseable {
  /** The limit on every string that is not a value, such as a key's name. */
  static final int MAX_STRING_BYTES = 8 << 20;

  private final String role;
  private final HostPort address;
  private final Socket transport;
  private final RespWriter out;
  private final RespReader reader;
  private int database;

  /** Creates a connection over {@code socket}, which is the transport or a TLS layer on it. */
  RedisConnection(String role, HostPort address, Socket transport, Socket socket)
      throws IOException {
    this.role = role;
    this.address = address;
    this.transport = transport;
    this.out = new RespWriter(socket.getOutputStream());
    this.reader = new RespReader(socket.getInputStream());
  }

  /** Runs a command that must succeed. */
  public RedisReply call(String... command) throws IOException {
    RedisReply reply = tryCall(command);
    check(reply, command[0]);
    return reply;
  }

  /** Runs a command whose reply may be an error. */
  public RedisReply tryCall(String... command) throws IOException {
    send(arguments(command));
    return receive();
  }

  /** Sends a command without waiting for its reply. */
  public void sendNow(String... command) throws IOException {
    send(arguments(command));
    flush();
  }

  /** Reads the reply to the named command, which must have succeeded. */
  public void awaitSuccess(String command) throws IOException {
    check(receive(), command);
  }

  /** Returns the value of a setting, or null if the server does not report it. */
  public @Nullable String setting(String name) throws IOException {
    RedisReply reply = tryCall("CONFIG", "GET", name);
    if (reply.isTemporaryError()) {
      check(reply, "CONFIG");
    }
    return reply.elements().isEmpty() ? null : reply.at(1).text();
  }

  /** Throws if the reply to this command is an error. */
  void check(RedisReply reply, String command) throws IOException {
    if (reply.isTemporaryError()) {
      throw new IOException("the " + role + " at " + address + " replied: " + reply.text());
    }
    if (reply.isError()) {
      throw new CliException(
          ExitCode.REFUSED,
          role + "-refused",
          "The "
              + role
              + " at "
              + address
              + " refused "
              + command
              + " ("
              + reply.text().strip()
              + "). Allow it for this user"
              + (role.equals("source") ? ", or migrate a dump with `flotilla import`." : "."));
    }
  }

  /** Selects a database. No replies may be outstanding. */
  void select(int number) throws IOException {
    if (number != database) {
      call("SELECT", Integer.toString(number));
      database = number;
    }
  }

  /** Returns a modifiable list of arguments. */
  static List<ByteString> arguments(String... texts) {
    return Arrays.stream(texts)
        .map(ByteString::copyFromUtf8)
        .collect(Collectors.toCollection(ArrayList::new));
  }

  /** Buffers a command. */
  void send(List<ByteString> command) throws IOException {
    out.command(command);
  }

  void setTimeout(int millis) throws IOException {
    transport.setSoTimeout(millis);
  }

  void flush() throws IOException {
    out.flush();
  }

  /** Sends the buffered commands and reads one reply. */
  RedisReply receive() throws IOException {
    flush();
    return reader.reply(MAX_STRING_BYTES);
  }

  RespReader reader() {
    return reader;
  }

  @Override
  public void close() {
    try {
      transport.close(); // Closing the TLS layer could block.
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
