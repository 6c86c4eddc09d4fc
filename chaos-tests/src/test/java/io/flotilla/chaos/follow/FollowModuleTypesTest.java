package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import java.io.IOException;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Follows a source with module values. The test's redis-server has no modules, so it stores their
 * payloads as strings, and its GET is renamed to DUMP.
 */
@Tag("cluster")
final class FollowModuleTypesTest extends FollowFixture {
  private static final String REFUSAL = "$10\r\n10000";

  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.startStable(1, "--plain");
  }

  @Test
  void cutOverCopiesEveryTypeAndUnreplicatedCuckooChunks() throws IOException {
    Source source = source("--rename-command", "DUMP", "", "--rename-command", "GET", "DUMP");
    inFlotilla("JSON.SET json $ {\"a\":[1,2.5]}");
    inFlotilla("BF.INSERT large CAPACITY 1000000 ITEMS a");
    inFlotilla("CMS.INITBYDIM cms 10 2");
    inFlotilla("TOPK.RESERVE topk 2");
    inFlotilla("TOPK.ADD topk a b");
    inFlotilla("TDIGEST.CREATE tdigest");
    inFlotilla("TDIGEST.ADD tdigest 1 2 3");
    inFlotilla("CF.RESERVE cf 100");
    Map<String, String> payloads = new TreeMap<>();
    for (String key : new String[] {"json", "large", "cms", "topk", "tdigest", "cf"}) {
      payloads.put(key, inFlotilla("DUMP", key));
      source.call("SET", key, payloads.get(key));
    }
    inFlotilla("CF.ADD cf late");
    payloads.put("cf", inFlotilla("DUMP cf"));
    inFlotilla("FLUSHALL");

    Relay relay = closeLater(new Relay(source));
    relay.hold(REFUSAL, REFUSAL);
    FollowProcess cutOver = cutOver(relay.url());
    relay.awaitHeld();
    assertThat(inFlotilla("CF.EXISTS cf late")).isEqualTo("0");
    source.call(
        "EVAL",
        "redis.set_repl(redis.REPL_NONE) redis.call('SET', KEYS[1], ARGV[1])",
        "1",
        "cf",
        payloads.get("cf"));
    relay.release();
    cutOver.awaitExit(0);

    assertThat(inFlotilla("CF.EXISTS cf late")).isEqualTo("1");
    payloads.forEach(
        (key, payload) -> assertThat(inFlotilla("DUMP", key).equals(payload)).as(key).isTrue());
  }
}
