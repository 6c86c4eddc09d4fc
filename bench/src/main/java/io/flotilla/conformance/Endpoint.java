package io.flotilla.conformance;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** Address of the server under test. */
record Endpoint(String host, int port) {

  private static final Duration REPLY_TIMEOUT = Duration.ofMinutes(3);

  static Endpoint parse(String text) {
    int colon = text.lastIndexOf(':');
    try {
      return new Endpoint(text.substring(0, colon), Integer.parseInt(text.substring(colon + 1)));
    } catch (IndexOutOfBoundsException | NumberFormatException e) {
      throw new ConformanceException("expected host:port, got: " + text, e);
    }
  }

  /** Sends a command and returns the first line of the reply, or a description of the failure. */
  String call(String inlineCommand) {
    try (Socket socket = new Socket(host, port)) {
      socket.setSoTimeout((int) REPLY_TIMEOUT.toMillis());
      OutputStream out = socket.getOutputStream();
      out.write((inlineCommand + "\r\n").getBytes(StandardCharsets.US_ASCII));
      out.flush();
      String line =
          new BufferedReader(
                  new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII))
              .readLine();
      return line == null ? "connection closed" : line;
    } catch (IOException e) {
      return e.toString();
    }
  }
}
