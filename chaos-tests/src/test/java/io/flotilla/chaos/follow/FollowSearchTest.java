package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.ProcessCluster;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A Redis whose replies to FT._LIST, FT.INFO and FT.ALIASLIST are simulated. */
@Tag("cluster")
final class FollowSearchTest extends FollowFixture {
  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.startStable(1, "--plain");
  }

  private static String info(String fieldType) {
    return "{'index_name', 'idx', 'index_definition', {'key_type', 'HASH', 'prefixes', {''}, 'default_score', '1'},"
        + " 'attributes', {{'identifier', 'f', 'attribute', 'f', 'type', '"
        + fieldType
        + "'}}}";
  }

  @Test
  void copiesDefinitionsAndComparesThemWhileWritesAreRefused() throws IOException {
    Relay relay = relayWithIndex();
    relay.simulate("FT.INFO idx", info("GEOSHAPE"));
    assertThat(follow(relay.url(), "--check").awaitExit(1))
        .contains("search index \"idx\"", "GEOSHAPE");

    relay.simulate("FT.INFO idx", info("TAG"));
    inFlotilla("FT.CREATE own SCHEMA f TAG");
    assertThat(follow(relay.url()).awaitExit(1)).contains("search indexes: 1", "--replace");

    relay.hold("10000", "min-replicas-to-write");
    FollowProcess cutOver = cutOver(relay.url(), "--replace");
    relay.awaitHeld();
    assertThat(inFlotilla("FT._LIST")).isEqualTo("[idx]");
    for (String change : List.of("FT.DROPINDEX idx DD", "FT.CREATE other SCHEMA f TAG")) {
      assertThatThrownBy(() -> inFlotilla(change)).hasMessageStartingWith("READONLY");
    }
    relay.simulate("FT.INFO idx", info("NUMERIC"));
    relay.release();

    assertThat(cutOver.awaitExit(0)).contains("without their aliases");
    assertThat(inFlotilla("FT.SEARCH idx", "@f:[1 9]", "NOCONTENT")).isEqualTo("[1, doc]");
  }

  @Test
  void copiesTheAliasesThatTheSourceListsAtTheCutOver() throws IOException {
    Relay relay = relayWithIndex();
    relay.simulate("FT.ALIASLIST idx", "{'early'}");
    relay.hold("10000", "min-replicas-to-write");
    FollowProcess cutOver = cutOver(relay.url(), "--replace");
    relay.awaitHeld();
    assertThat(inFlotilla("FT.INFO early")).contains("idx");
    relay.simulate("FT.ALIASLIST idx", "{'late'}");
    relay.release();

    assertThat(cutOver.awaitExit(0)).doesNotContain("without their aliases");
    assertThat(inFlotilla("FT.SEARCH late * NOCONTENT")).isEqualTo("[1, doc]");
    assertThatThrownBy(() -> inFlotilla("FT.INFO early")).hasMessageContaining("Unknown index");
  }

  @Test
  void copiesNamedAliasesFromASourceThatCannotListThem() throws IOException {
    Relay relay = relayWithIndex();
    relay.simulate("FT.INFO live", info("TAG"));
    relay.simulate("FT.INFO typo", "{err='Unknown index name'}");
    assertThat(follow(relay.url(), "--check", "--replace").awaitExit(0))
        .contains("without their aliases", "--alias");
    assertThat(
            follow(relay.url(), "--check", "--replace", "--alias=typo", "--alias=idx").awaitExit(1))
        .contains("alias \"typo\": FT.INFO failed", "alias \"idx\": FT.INFO does not report");

    assertThat(cutOver(relay.url(), "--replace", "--alias=live").awaitExit(0))
        .contains("other than live");
    assertThat(inFlotilla("FT.SEARCH live * NOCONTENT")).isEqualTo("[1, doc]");
  }

  private Relay relayWithIndex() throws IOException {
    Source source = source();
    assumeTrue(source.supports("EVAL_RO"), "needs Redis 7");
    source.call("HSET doc f 5");
    Relay relay = closeLater(new Relay(source));
    relay.simulate("FT._LIST", "{'idx'}");
    relay.simulate("FT.INFO idx", info("TAG"));
    return relay;
  }
}
