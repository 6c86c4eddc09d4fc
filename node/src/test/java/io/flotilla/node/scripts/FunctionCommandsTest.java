package io.flotilla.node.scripts;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import org.junit.jupiter.api.Test;

/**
 * Libraries are cluster-wide here but per node in Redis, and Redis clients must not notice. Redis's
 * own test suite checks the reply texts of FUNCTION.
 */
final class FunctionCommandsTest {
  /** Uses tabs, since the test client splits arguments at spaces. */
  static String library(String name, String function, String body) {
    return ("#!lua name="
            + name
            + "\nredis.register_function('"
            + function
            + "', function(keys, args) "
            + body
            + " end)")
        .replace(' ', '\t');
  }

  @Test
  void libraryThatRedisCannotLoadIsRejected() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      String load = "FUNCTION LOAD " + library("lib", "f", "return _G and 1");
      String withGlobals = load.replace("\nredis", "\nlocal\t_G=_G\tredis");

      assertThat(client.call(withGlobals)).contains("nonexistent global variable '_G'");
      client.expect("MULTI", "OK").expect(withGlobals, "QUEUED").expect("FCALL f 1 a", "QUEUED");
      assertThat(client.call("EXEC")).contains("'_G'", "Function not found");
      client.expect(load, "\"lib\"");
    }
  }

  @Test
  void totalCompiledSizeIsLimited() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      String dense = "return a" + "+a".repeat(45_000);
      for (String name : new String[] {"a", "b", "c"}) {
        client.expect("FUNCTION LOAD " + library(name, name, dense), '"' + name + '"');
      }

      client.expect(
          "FUNCTION LOAD " + library("d", "d", dense),
          "(error) ERR the compiled size of all function libraries must not exceed 8388608 bytes");
    }
  }

  @Test
  void callPipelinedAfterLoadFindsFunctionOnEveryShard() {
    try (TestNode node = TestNode.leading(3);
        RespClient client = node.connect()) {
      client.pipeline(
          "FUNCTION LOAD " + library("lib", "f", "return keys[1]"),
          "FCALL f 1 a",
          "FCALL F 1 b",
          "FCALL f 1 c",
          "FUNCTION DELETE lib",
          "FCALL f 1 a");
      client.shutdownOutput();

      client
          .expectNext("\"lib\"")
          .expectNext("\"a\"")
          .expectNext("\"b\"")
          .expectNext("\"c\"")
          .expectNext("OK")
          .expectNext("(error) ERR Function not found");
    }
  }

  @Test
  void changesInATransactionKeepTheirOrder() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      client
          .expect("MULTI", "OK")
          .expect("FUNCTION LOAD " + library("lib", "f", "return 1"), "QUEUED")
          .expect("FUNCTION FLUSH", "QUEUED")
          .expect("FUNCTION LOAD " + library("lib", "f", "return 2"), "QUEUED")
          .expect("EXEC", "[\"lib\", OK, \"lib\"]")
          .expect("FCALL f 0", "2");
    }
  }

  @Test
  void librariesAreListedCountedAndDumped() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      client
          .expect("FUNCTION LIST", "[]")
          .expect("FUNCTION LOAD " + library("lib", "f", "return 1"), "\"lib\"")
          .expect("FUNCTION LIST LIBRARYNAME x*", "[]");

      assertThat(client.call("FUNCTION LIST"))
          .contains("\"library_name\", \"lib\"", "\"name\", \"f\"");
      assertThat(client.call("FUNCTION STATS"))
          .contains("\"libraries_count\", 1, \"functions_count\", 1");
      assertThat(client.call("FUNCTION DUMP")).contains("name=lib");
      assertThat(client.call("FUNCTION HELP")).contains("LOAD [REPLACE]");
    }
  }

  @Test
  void restoreAcceptsAZeroChecksum() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      client
          .expect("FUNCTION LOAD " + library("lib", "f", "return 1"), "\"lib\"")
          .expect("FUNCTION RESTORE \12\0" + "\0".repeat(Long.BYTES) + " FLUSH", "OK")
          .expect("FUNCTION LIST", "[]");
    }
  }

  @Test
  void restoreExpandsNoSourceBeyondTheLimit() {
    String compressedLength = "\200\0\20\0\0"; // 1 MiB
    String length = "\200\5\0\0\0"; // 80 MiB
    String library = "\365\303" + compressedLength + length + "x".repeat(1 << 20);
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      assertThat(client.call("FUNCTION RESTORE " + library + "\12\0" + "\0".repeat(Long.BYTES)))
          .contains("1048576 bytes of code in total");
    }
  }

  @Test
  void rejectedCommandChangesNothing() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      client
          .expect("FUNCTION LOAD " + library("lib", "f", "return 1"), "\"lib\"")
          .expect("FUNCTION LOAD x", "(error) ERR Missing library metadata")
          .expect(
              "FUNCTION LOAD " + library("other", "F", "return 2"),
              "(error) ERR Function F already exists")
          .expect(
              "FUNCTION LOAD " + library("n".repeat(129), "g", ""),
              "(error) ERR a library name must have 1 to 128 bytes")
          .expect(
              "FUNCTION RESTORE x FLUSH", "(error) ERR DUMP payload version or checksum are wrong")
          .expect("FUNCTION FLUSH x", "(error) ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
      String padding = "\t".repeat(400_000);
      client.expect("FUNCTION LOAD " + library("big1", "g1", padding), "\"big1\"");
      client.expect("FUNCTION LOAD " + library("big2", "g2", padding), "\"big2\"");
      assertThat(client.call("FUNCTION LOAD " + library("big3", "g3", padding)))
          .contains("1048576 bytes of code in total");
      assertThat(
              client.call(
                  "FUNCTION LOAD REPLACE " + library("lib", "f", "") + "repeat\tuntil\tfalse"))
          .contains("FUNCTION LOAD timeout");

      client.expect("FCALL f 0", "1");
    }
  }
}
