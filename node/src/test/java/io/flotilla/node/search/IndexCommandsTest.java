package io.flotilla.node.search;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.statemachine.command.FeatureLevel;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class IndexCommandsTest {
  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  private void create(String name) {
    client.expect("FT.CREATE " + name + " PREFIX 1 " + name + ": SCHEMA f TAG", "OK");
  }

  private List<SearchIndex> stored() {
    return node.cluster.metadata().getSearchIndexesList();
  }

  private void assertError(String command, String text) {
    assertThat(client.call(command)).isEqualTo("(error) " + text);
  }

  @Test
  void recreatedIndexHasANewId() {
    create("a");
    long id = stored().getFirst().getId();
    assertError("FT.CREATE a SCHEMA g TEXT", "Index already exists");
    assertError("FT.DROPINDEX a DX", "Unknown argument: expected DD");
    client.expect("FT.DROP a KEEPDOCS", "OK");
    assertError("FT.DROPINDEX a", "Unknown index name");
    assertError("FT.INFO a", "Unknown index name");
    create("a");

    assertThat(stored().getFirst().getId()).isNotEqualTo(id);
  }

  @Test
  void invalidDefinitionIsNotStored() {
    assertThat(client.call("FT.CREATE a SCHEMA f GEOSHAPE")).contains("GEOSHAPE");
    assertThat(client.call("FT.CREATE " + "n".repeat(1025) + " SCHEMA f TAG")).contains("bytes");
    assertThat(stored()).isEmpty();
  }

  @Test
  void clusterHasAThousandIndexes() {
    IntStream.range(0, 1024).forEach(i -> create("a" + i));
    assertError("FT.CREATE b SCHEMA f TAG", "ERR a cluster can have at most 1024 search indexes");
  }

  @Test
  void alterAppendsFieldsAndKeepsAliases() {
    create("a");
    long id = stored().getFirst().getId();
    client.expect("FT.ALIASADD x a", "OK").expect("FT.ALTER x SCHEMA ADD g TEXT n NUMERIC", "OK");
    assertError("FT.ALTER a SCHEMA ADD g TAG", "Duplicate field in schema - g");
    assertError("FT.ALTER a SKIPINITIALSCAN SCHEMA ADD g TAG", "Duplicate field in schema - g");
    assertError("FT.ALTER a SCHEMA ADD SORTABLE", "Expected a field after ADD");
    assertError("FT.ALTER a SCHEMA ADD SORTABLE h TAG", "Expected a field after ADD");
    assertError("FT.ALTER a SCHEMA DROP g", "Unknown argument: expected SCHEMA ADD");
    assertError("FT.ALTER b SCHEMA ADD h TAG", "Unknown index name");

    assertThat(stored()).hasSize(1);
    Index altered = IndexSet.parse(stored().getFirst());
    assertThat(altered.id()).isNotEqualTo(id);
    assertThat(altered.aliases()).containsExactly("x");
    assertThat(altered.definition().fields())
        .map(field -> field.name())
        .containsExactly("f", "g", "n");
  }

  @Test
  void level5HasNeitherAlterNorLongVectors() {
    String create = "FT.CREATE v SCHEMA v VECTOR FLAT 6 TYPE INT8 DISTANCE_METRIC L2 DIM 4097";
    client.expect(create, "OK");
    assertThatThrownBy(() -> IndexSet.parseNew(stored().getFirst(), FeatureLevel.SEARCH))
        .hasMessageContaining("upgrade finalize");
    node.featureLevel = FeatureLevel.SEARCH;
    node.publish(1);

    assertThat(client.call("FT.ALTER v SCHEMA ADD g TAG")).contains("upgrade finalize");
  }

  @ParameterizedTest
  @ValueSource(strings = {"SE.Redis", "Redis.OM(.NET_v0.7)", "valkey-py"})
  void missingIndexHasTheWordsThatALibraryExpects(String library) {
    client.expect("CLIENT SETINFO lib-name " + library, "OK");
    assertThat(List.of(client.call("FT.INFO a"), client.call("FT.DROPINDEX a")))
        .allSatisfy(error ->
            assertThat(error).contains("Unknown index name", "Unknown Index name", "not found"));
  }

  @Test
  void aliasesShareTheNamesOfIndexesAndEndWithThem() {
    create("a");
    create("b");
    client.expect("FT.ALIASADD x a", "OK");
    assertError("FT.ALIASADD x b", "Alias already exists");
    assertError("FT.ALIASADD y x", "Unknown index name (or name is an alias itself)");
    assertError("FT.ALIASUPDATE a b", "Alias conflicts with an existing index name");
    assertError("FT.CREATE x SCHEMA f TAG", "Index already exists");
    client.expect("FT.ALIASUPDATE x b", "OK").expect("FT.DROPINDEX x", "OK");
    assertError("FT.ALIASDEL x", "Alias does not exist");
    client.expect("FT.ALIASUPDATE x a", "OK").expect("FT.ALIASDEL x", "OK");

    client.expect("FT._LIST", "[\"a\"]");
    assertThat(stored().getFirst().getAliasesList()).isEmpty();
  }

  @Test
  void userNeedsAccessToEveryPrefix() {
    create("a");
    create("b");
    client.expect("FT.ALIASADD x b", "OK");
    client.expect("ACL SETUSER u on nopass %R~a:* +@search", "OK").expect("AUTH u any", "OK");

    client.expect("FT._LIST", "[\"a\"]");
    for (String denied :
        List.of(
            "FT.CREATE c SCHEMA f TAG",
            "FT.CREATE c PREFIX 2 a: b: SCHEMA f TAG",
            "FT.DROPINDEX x",
            "FT.ALTER x SCHEMA ADD g TAG",
            "FT.DROPINDEX a DD",
            "FT.DROP a",
            "FT.DEL a a:1",
            "FT.MGET x b:1",
            "FT.ALIASADD y b",
            "FT.ALIASUPDATE x a",
            "FT.ALIASDEL x")) {
      assertThat(client.call(denied)).as(denied).contains("NOPERM");
    }
    create("a:1");
    client.expect("FT.DROPINDEX a", "OK");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "FT._LIST",
        "FT.DROPINDEX a",
        "FT.SEARCH a *",
        "FT.INFO a",
        "FT.TAGVALS a f",
        "FT.CURSOR READ a 1"
      })
  void scriptsRejectSearch(String command) {
    assertThat(client.call("EVAL return(redis.call(unpack(ARGV))) 0 " + command))
        .contains("not allowed from script");
  }

  /** It would run after the transaction's later writes, and delete their documents. */
  @ParameterizedTest
  @ValueSource(strings = {"FT.DROPINDEX a DD", "FT.DROP a", "FT.DEL a a:1"})
  void transactionCannotDeleteDocuments(String command) {
    client.expect("MULTI", "OK");
    assertError(command, "ERR Command not allowed inside a transaction");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "FT.SEARCH a *, EXISTS a:1, DEL a:1",
        "FT.AGGREGATE a *, RENAME {a:1}x a:1",
        "FT.INFO a, FLUSHALL",
        "FT.GET a a:1, EVAL return(1) 0",
        "FT.SEARCH unknown *, SET {a:1}x v",
        "FT.ALIASADD b a, FT.SEARCH a *, SET {a:1}x v"
      })
  void transactionIsRefusedIfASearchCouldSeeALaterWrite(String commands) {
    client.expect("FT.CREATE a PREFIX 1 a: SCHEMA f TAG", "OK").expect("HSET a:1 f x", "1");
    client.expect("MULTI", "OK").expect("HSET a:1 f y", "QUEUED");
    List.of(commands.split(", ", -1)).forEach(each -> client.expect(each, "QUEUED"));
    assertThat(client.call("EXEC")).startsWith("(error) EXECABORT").contains("follows a search");
    client.expect("HGET a:1 f", "\"x\"").expect("DBSIZE", "1");
  }

  @Test
  void olderLevelHasNoSearch() {
    assertThat(List.of("MODULE LIST", "HELLO", "ACL CAT"))
        .allMatch(command -> client.call(command).contains("search"));
    node.featureLevel = FeatureLevel.SEARCH - 1;
    node.publish(1);

    assertThat(List.of("MODULE LIST", "HELLO", "ACL CAT"))
        .noneMatch(command -> client.call(command).contains("search"));
    assertThat(client.call("ACL CAT search")).contains("Unknown category");
    assertThat(client.call("ACL CAT write")).doesNotContain("ft.");
    assertThat(client.call("FT._LIST")).contains("unknown command");
  }

  @Test
  void repeatedProposalSucceedsOnce() {
    node.cluster.proposer =
        entry -> {
          node.cluster.commit(entry);
          return node.cluster.commit(entry);
        };
    create("a");
    client.expect("FT.DROPINDEX a", "OK");

    assertThat(node.cluster.metadata().getSearchChangesList()).hasSize(2);
  }

  @Test
  void concurrentCreationWinsEvenWithTheSameDefinition() {
    node.cluster.proposer =
        entry -> {
          if (entry.hasReplaceSearchIndexes()) {
            MetadataEntry.Builder other = entry.toBuilder();
            other.getReplaceSearchIndexesBuilder().setChange(7);
            node.cluster.commit(other.build());
          }
          return node.cluster.commit(entry);
        };

    assertError("FT.CREATE a SCHEMA f TAG", "Index already exists");
  }

  @ParameterizedTest
  @ValueSource(strings = {"FLUSHALL", "FLUSHDB"})
  void flushDropsDefinitionsExceptInAScript(String flush) {
    create("a");
    assertError(flush + " NOW", "ERR syntax error");
    client.expect("EVAL return(redis.call(ARGV[1])) 0 " + flush, "OK");
    assertThat(stored()).hasSize(1);

    client.pipeline(flush, "FT.CREATE a SCHEMA f TAG", "MULTI", flush, "PING", "EXEC", "FT._LIST");

    List.of("OK", "OK", "OK", "QUEUED", "QUEUED", "[OK, PONG]", "[]").forEach(client::expectNext);
  }

  @Test
  void dropThatBeganBeforeAlterFails() {
    create("a");
    SearchIndex before = stored().getFirst();
    client.expect("FT.ALTER a SKIPINITIALSCAN SCHEMA ADD g TEXT", "OK");
    ClusterIndexes indexes = new ClusterIndexes(node.cluster, 0);

    assertThatThrownBy(() -> indexes.change(set -> set.removeUnchanged(IndexSet.parse(before))))
        .hasMessageContaining("dropped or replaced");
    assertThat(stored()).hasSize(1);
  }

  @Test
  void retriedFlushSparesANewerIndex() {
    create("a");
    node.cluster.proposer =
        entry -> {
          if (entry.hasReplaceSearchIndexes()) {
            node.cluster.proposer = node.cluster::commit;
            new ClusterIndexes(node.cluster, 0)
                .change(set -> set.define(IndexImportTest.index("b", "TAG")));
          }
          return node.cluster.commit(entry);
        };

    client.expect("FLUSHALL", "OK").expect("FT._LIST", "[\"b\"]");
  }

  @ParameterizedTest
  @ValueSource(strings = {"FLUSHALL", "FLUSHDB", "MULTI,FLUSHALL,EXEC"})
  void flushDropsAnIndexThatTheNodeDoesNotKnowYet(String lines) {
    create("a");
    node.cluster.seen = MetadataState.Builder::clearSearchIndexes;
    node.cluster.proposer =
        entry -> {
          node.cluster.seen = UnaryOperator.identity();
          return node.cluster.commit(entry);
        };

    for (String line : lines.split(",", -1)) {
      assertThat(client.call(line)).isIn("OK", "QUEUED", "[OK]");
    }

    client.expect("FT._LIST", "[]");
  }

  @Test
  void flushWithoutTheMetadataGroupReportsThatIndexesMayRemain() {
    node.cluster.proposer =
        entry -> {
          throw new MetadataUnavailableException(false, "no leader");
        };

    assertThat(client.call("FLUSHALL")).contains("TIMEOUT partially applied");
  }
}
