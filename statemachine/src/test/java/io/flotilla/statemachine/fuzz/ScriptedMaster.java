package io.flotilla.statemachine.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.changes.RespCommands;
import io.flotilla.statemachine.rdb.RdbFileWriter;
import io.flotilla.statemachine.rdb.RdbVersion;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.ServerSubject;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;

/** Makes a real Redis the replica of a socket, so that it applies a stream by a replica's rules. */
final class ScriptedMaster implements AutoCloseable {

  private static final int TIMEOUT_MILLIS = 30_000;

  private final Socket socket;
  private final BufferedReader in;
  private long offset;

  ScriptedMaster(ServerSubject replica) throws IOException {
    try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      listener.setSoTimeout(TIMEOUT_MILLIS);
      replica.execute(Notation.arguments("REPLICAOF 127.0.0.1 " + listener.getLocalPort()));
      socket = listener.accept();
    }
    socket.setSoTimeout(TIMEOUT_MILLIS);
    in = new BufferedReader(new InputStreamReader(socket.getInputStream(), ISO_8859_1));
    for (String name = receive().getFirst(); !name.equals("PSYNC"); name = receive().getFirst()) {
      write(name.equals("PING") ? "+PONG\r\n" : "+OK\r\n");
    }
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    RdbFileWriter writer = new RdbFileWriter(file::write);
    writer.begin(RdbVersion.REDIS_7_0.number);
    writer.end();
    write("+FULLRESYNC " + "a".repeat(40) + " 0\r\n$" + file.size() + "\r\n");
    file.writeTo(socket.getOutputStream());
  }

  private void write(String text) throws IOException {
    socket.getOutputStream().write(Ascii.bytes(text));
  }

  /** No argument of a replica has a line break. */
  private List<String> receive() throws IOException {
    String header = line();
    while (header.isEmpty()) {
      header = line();
    }
    List<String> arguments = new ArrayList<>();
    for (int i = Integer.parseInt(header.substring(1)); i > 0; i--) {
      line();
      arguments.add(line());
    }
    return arguments;
  }

  private String line() throws IOException {
    String line = in.readLine();
    if (line == null) {
      throw new EOFException("the replica has disconnected");
    }
    return line;
  }

  /** Sends commands, and waits until the replica has applied them. */
  void replicate(ByteString commands) throws IOException {
    long end = offset + commands.size();
    ByteString all = commands.concat(RespCommands.of("REPLCONF", "GETACK", "*"));
    socket.getOutputStream().write(all.toByteArray());
    offset += all.size();
    long acknowledged = -1;
    while (acknowledged < end) {
      acknowledged = Long.parseLong(receive().get(2));
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
