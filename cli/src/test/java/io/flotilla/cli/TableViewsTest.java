package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.Terminal;
import io.flotilla.cli.output.CellFormat;
import io.flotilla.cli.output.CellStyle;
import io.flotilla.cli.output.TableViews;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.VerifyVerdict;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

/** Golden tests of table output, so that any change is visible in the commit. */
final class TableViewsTest {
  private static final TableViews VIEWS =
      new TableViews(Terminal.PLAIN, id -> id.substring(0, Math.min(8, id.length())));

  private static void golden(String name, String page) {
    Golden.assertEquals("src/test/resources/pages/" + name + ".txt", page);
  }

  @Test
  void status() {
    golden("status", VIEWS.status(Examples.status()));
  }

  @Test
  void statusShowsTheLeaderZone() {
    assertThat(VIEWS.status(Examples.status().toBuilder().setLeaderZone("west").build()))
        .contains("\nLeader zone: west.\n");
  }

  @Test
  void statusListsSearchIndexes() {
    ClusterStatus.Builder status = Examples.status().toBuilder();
    status
        .addSearchIndexesBuilder()
        .setName("a")
        .setPercentBuilt(100)
        .setDocuments(7)
        .setIndexingFailures(2);
    status.addSearchIndexesBuilder().setName("b").setPercentBuilt(40).setFileBytes(2048);
    status.addSearchIndexesBuilder().setName("c").setFailedReplicas(1).setDocumentsUnknown(true);
    assertThat(VIEWS.status(status.build()))
        .containsPattern("a +built +7 +2 ")
        .containsPattern("b +40% built .* KiB")
        .containsPattern("c +failing +- +- ");
  }

  @Test
  void statusShowsWhoHoldsThePoolWhileSomethingWaits() {
    ClusterStatus.Builder status = Examples.status().toBuilder();
    status.getNodesBuilder(0).setPoolCapacityBytes(4096);
    status.getNodesBuilder(0).addPoolUsesBuilder().setName("replies").setReservedBytes(2048);
    assertThat(VIEWS.status(status.build())).doesNotContain("replies");

    status.getNodesBuilder(0).addPoolUsesBuilder().setName("requests").setWaiters(7);
    assertThat(VIEWS.status(status.build()))
        .containsPattern("n1 +replies +2.* KiB +4.* KiB +0\n")
        .containsPattern("n1 +requests +0 B .* 7\n");
  }

  @Test
  void statusShowsTheRequestsAcrossShards() {
    ClusterStatus.Builder status = Examples.status().toBuilder();
    assertThat(VIEWS.status(status.build())).doesNotContain("Across shards");

    status.getCrossShardBuilder().setCommands(25).setAllCommands(200);
    status.getCrossShardBuilder().addRequestsBuilder().setName("brpop");
    status.getCrossShardBuilder().addRequestsBuilder().setName("multi");
    status.getCrossShardBuilder().addKeyPrefixesBuilder().setName("queue:");
    assertThat(VIEWS.status(status.build()))
        .contains("Across shards: 12.5% of commands, mostly in BRPOP, MULTI; key prefixes queue:.");
  }

  @Test
  void unknownFiguresAreNotShownAsZero() {
    ClusterStatus.Builder status = Examples.status().toBuilder();
    status.getNodesBuilder(0).clearHeapMaxBytes().clearHeapUsedBytes().clearDiskFreeBytes();
    status.getShardsBuilder(0).setKeys(0).setKeysUnknown(true);
    status.getShardsBuilder(1).setKeys(0);
    assertThat(VIEWS.status(status.build()))
        .containsPattern("0-8191 +- ")
        .containsPattern("8192-16383 +0 ")
        .doesNotContain(" 0 B");
  }

  @Test
  void shardsAndTheirReplicas() {
    golden("shards", VIEWS.shards(Examples.status().getShardsList()));
    golden("replicas", VIEWS.replicas(Examples.status().getShardsList()));
  }

  @Test
  void slotsWithGapAndMigration() {
    golden("slots", VIEWS.slots(Examples.slots()));
  }

  @Test
  void snapshots() {
    golden("snapshots", VIEWS.snapshots(Examples.snapshots()));
  }

  @Test
  void verification() {
    golden(
        "verify",
        VIEWS.verification(Examples.verification(VerifyVerdict.VERIFY_VERDICT_AGREE))
            + VIEWS.verification(Examples.verification(VerifyVerdict.VERIFY_VERDICT_DIFFER))
            + VIEWS.verification(Examples.verification(VerifyVerdict.VERIFY_VERDICT_INCOMPLETE)));
  }

  @Test
  void config() {
    golden("config", VIEWS.config(Examples.config()));
  }

  @Test
  void outputFitsEightyColumns() {
    String page =
        new TableViews(new Terminal(false, 80), UnaryOperator.identity())
            .nodes(Examples.status().getNodesList());
    assertThat(page.lines().toList())
        .allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
    assertThat(page).contains("unreachable").contains("(hidden columns:");
  }

  @Test
  void nodesSortNumerically() {
    List<NodeStatus> nodes =
        List.of(
            Examples.node(Examples.N1, "n10", 9),
            Examples.node(Examples.N2, "n2", 1),
            Examples.node(Examples.N3, "n1", 0));
    assertThat(VIEWS.nodes(nodes).lines().map(l -> l.split(" ", 2)[0]))
        .containsExactly("NODE", "n1", "n2", "n10");
  }

  @Test
  void showsFullIdsOnRequest() {
    assertThat(
            new TableViews(Terminal.PLAIN, UnaryOperator.identity())
                .nodes(List.of(Examples.lost())))
        .contains(Examples.N3);
  }

  @Test
  void healthColorReflectsSeverity() {
    assertThat(CellFormat.health(Health.HEALTH_OK).style()).isEqualTo(CellStyle.GOOD);
    assertThat(CellFormat.health(Health.HEALTH_DEGRADED).style()).isEqualTo(CellStyle.WARNING);
    assertThat(CellFormat.health(Health.HEALTH_DOWN).style()).isEqualTo(CellStyle.BAD);
  }
}
