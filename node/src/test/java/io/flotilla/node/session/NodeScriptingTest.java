package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.reply.Reply;
import org.junit.jupiter.api.Test;

/**
 * A node leads several shards, each with its own script cache, but clients treat it as one server
 * that either has a script or does not.
 */
class NodeScriptingTest {
  private static final String ONE = "return(1)";
  private static final String DIGEST = "930269f31393d0be681588b6ab08dccee7d6bb67";

  @Test
  void loadedScriptIsCachedInAllShardsOfNode() {
    try (TestNode node = TestNode.leading(3);
        RespClient client = node.connect()) {
      client
          .expect("SCRIPT LOAD " + ONE, '"' + DIGEST + '"')
          .expect("EVALSHA " + DIGEST + " 1 a", "1")
          .expect("EVALSHA " + DIGEST + " 1 b", "1")
          .expect("EVALSHA " + DIGEST + " 1 c", "1")
          .expect("SCRIPT EXISTS " + DIGEST + " x", "[1, 0]")
          .expect("SCRIPT FLUSH", "OK")
          .expect("EVAL " + ONE + " 1 a", "1")
          .expect("SCRIPT EXISTS " + DIGEST, "[0]") // cached in only one of the three shards
          .expect("EVAL " + ONE + " 0", "1")
          .expect(
              "EVAL " + ONE + " 2 a b",
              "(error) CROSSSLOT Keys in request don't hash to the same slot");
    }
  }

  /** Shards at level 2 have no limit of their own, so the node must reject the script. */
  @Test
  void longScriptIsRejectedBeforeProposal() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      node.featureLevel = 2;
      node.publish(1);
      String text = ONE + "--" + "x".repeat(512 << 10);
      String library = "#!lua\tname=l\nredis.register_function('f',function()end)--" + text;
      String tooLong =
          "(error) ERR script text is longer than the limit of 524288 bytes or 100000 tokens;"
              + " pass data as arguments";
      client
          .expect("EVAL " + ONE + " 0 " + text, "1")
          .expect("SET " + text + " " + text, "OK")
          .expect("FUNCTION LOAD " + library, tooLong)
          .expect("MULTI", "OK")
          .expect("EVAL " + text + " 0", tooLong)
          .expect("EVAL_RO " + text + " 0", tooLong)
          .expect("SCRIPT LOAD " + text, tooLong)
          .expect("EVAL #!lua\t'\na=a" + "+a".repeat(50_000) + " 0", tooLong)
          .expect("EXEC", "(error) EXECABORT Transaction discarded because of previous errors.");
    }
  }

  @Test
  void stepLimitIsClusterSettingFromLevelThree() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      client
          .expect("CONFIG SET command-max-steps 2000000", "OK")
          .expect("CONFIG GET command-max-steps", "[\"command-max-steps\", \"2000000\"]");
      assertThat(client.call("CONFIG SET command-max-steps 0"))
          .endsWith("argument must be between 1000000 and 1000000000000 inclusive");

      node.featureLevel = 2;
      node.publish(1);

      assertThat(client.call("CONFIG SET command-max-steps 3000000"))
          .contains("requires feature level 3, but the cluster is at level 2");
    }
  }

  /** As in Redis, the command spec has the flag that makes monitors skip it. */
  @Test
  void monitorShowsScript() {
    try (TestNode node = TestNode.leading(1);
        RespClient monitor = node.connect();
        RespClient client = node.connect()) {
      monitor.expect("MONITOR", "OK");
      client.expect("EVAL " + ONE + " 0", "1");
      assertThat(monitor.reply()).contains("EVAL", ONE);
    }
  }

  /** Client libraries load their scripts on every node, and stop at the first error. */
  @Test
  void nonLeaderAcceptsScriptLoad() {
    try (TestNode node = new TestNode(1, 0, SessionSettings.DEFAULTS);
        RespClient client = node.connect()) {
      client
          .expect("SCRIPT LOAD " + ONE, '"' + DIGEST + '"')
          .expect("SCRIPT FLUSH", "OK")
          .expect("SCRIPT EXISTS " + DIGEST, "[0]");
      assertThat(client.call("EVAL " + ONE + " 1 a")).contains("MOVED");
    }
  }

  /** The cluster is healthy, so CLUSTERDOWN would be wrong, and clients follow MOVED. */
  @Test
  void nonLeaderRedirectsKeylessScript() {
    try (TestNode node = new TestNode(1, 0, SessionSettings.DEFAULTS);
        RespClient client = node.connect()) {
      client.expect("EVAL " + ONE + " 0", "(error) MOVED 0 127.0.0.1:7001");
    }
  }

  /** A script's writes are not known until it runs on every replica. */
  @Test
  void fullNodeRunsScriptsUnlessFirstWriteAddsData() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      String set = "return(redis.call('SET','k','v'))";
      node.admission = (command, shard) -> Reply.error("OOM full");
      assertThat(client.call("EVAL " + set + " 0")).startsWith("(error) OOM");
      assertThat(client.call("EVAL " + set + " 1 k")).startsWith("(error) OOM");
      assertThat(client.call("EVAL #!lua\n" + ONE + " 0")).startsWith("(error) OOM");
      client
          .expect("EVAL #!lua\tflags=no-writes\n" + ONE + " 0", "1")
          .expect("EVAL #!lua\tflags=allow-oom\n" + set + " 1 k", "OK")
          .expect("EVAL redis.call('DEL','k')" + set + " 1 k", "OK");
      node.admission = (command, shard) -> Reply.error("MISCONF disk");
      client
          .expect("EVAL " + ONE + " 0", "(error) MISCONF disk")
          .expect("EVAL_RO " + ONE + " 0", "1");
    }
  }
}
