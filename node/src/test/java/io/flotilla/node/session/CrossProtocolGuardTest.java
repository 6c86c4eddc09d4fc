package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Any web page can make a browser send requests to 127.0.0.1. To a Redis server the header lines of
 * such a request are errors, but the lines of its body may be commands.
 */
class CrossProtocolGuardTest {
  private static final String BODY = "SET victim changed\r\n";

  private final TestNode node = TestNode.leading(1);

  @AfterEach
  void stop() {
    node.close();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "POST / HTTP/1.1\r\nHost: 127.0.0.1:6379\r\nContent-Length: 20\r\n\r\n",
        "post / HTTP/1.1\r\n\r\n",
        "PUT / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
        "GET / HTTP/1.1\r\nAccept: */*\r\nhost: 127.0.0.1\r\n\r\n",
        "GET / HTTP/1.1\r\nHOST:127.0.0.1\r\n\r\n",
        "*1\r\n$4\r\nPOST\r\n",
        "*2\r\n$5\r\nhOsT:\r\n$1\r\nx\r\n",
        "MULTI\r\nPOST\r\n",
      })
  void httpRequestClosesConnectionBeforeBodyRuns(String head) {
    try (RespClient page = node.connect();
        RespClient client = node.connect()) {
      page.raw(head + BODY);
      page.readToEnd();
      client.expect("GET victim", "nil");
    }
  }

  @Test
  void earlierCommandsAndOtherClientsAreUnaffected() {
    try (RespClient page = node.connect();
        RespClient client = node.connect()) {
      page.expect("SET a 1", "OK");
      page.raw("POST / HTTP/1.1\r\n\r\n");
      assertThat(page.readToEnd()).isEmpty();
      client
          .expect("GET a", "\"1\"")
          .expect("SET post host:", "OK")
          .expect("GET post", "\"host:\"");
    }
  }
}
