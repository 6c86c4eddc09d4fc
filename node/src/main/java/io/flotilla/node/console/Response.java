package io.flotilla.node.console;

import java.nio.charset.StandardCharsets;

/** An HTTP response whose body is text in UTF-8. */
@SuppressWarnings("ArrayRecordComponent") // Never modified or compared.
record Response(int status, String type, byte[] body) {
  static Response json(byte[] body) {
    return new Response(200, "application/json", body);
  }

  static Response error(int status, String message) {
    return new Response(status, "text/plain", (message + "\n").getBytes(StandardCharsets.UTF_8));
  }
}
