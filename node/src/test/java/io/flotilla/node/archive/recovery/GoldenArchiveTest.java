package io.flotilla.node.archive.recovery;

import static io.flotilla.node.archive.recovery.Recoveries.LAST_FLUSH;
import static io.flotilla.node.archive.recovery.Recoveries.LATEST;
import static io.flotilla.node.archive.recovery.Recoveries.at;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import io.flotilla.proto.recovery.ArchiveVerification;
import io.flotilla.statemachine.bytes.SlotSet;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An archive of format version 1 must export the same keys in every release. Never change a
 * released one; {@code -Dgolden.write=true} writes it only if it does not exist.
 */
final class GoldenArchiveTest {
  private static final Path GOLDEN =
      Path.of("src/test/resources/golden-archive/v1").toAbsolutePath();

  @Test
  void exportsTheSameKeys(@TempDir Path temporary) throws IOException {
    if (Boolean.getBoolean("golden.write") && !Files.exists(GOLDEN)) {
      write(new ArchivedCluster(Files.createDirectories(GOLDEN), "golden"));
    }
    Recoveries archive = new Recoveries(GOLDEN, temporary);

    assertThat(archive.export(at(0)))
        .isEqualTo(Map.of("{b}n", "100", "{c}n", "0", "1:k", "v until 1000"));
    assertThat(archive.export(at(2))).contains(entry("{b}n", "99"), entry("{c}n", "1"));
    assertThat(archive.export(LAST_FLUSH))
        .hasSize(5)
        .hasEntrySatisfying("{a}json", dump -> assertThat(dump).contains("{\"a\":[1]}"))
        .contains(
            entry("{b}n", "99"),
            entry("{c}n", "2"),
            entry("1:k", "v until 1000"),
            entry("{a}set", "[a, d]"));
    assertThat(archive.fields).containsEntry("flotilla-setting:maxmemory", "1000000");
    assertThat(archive.export(LATEST)).containsOnly(entry("{b}after", "1"));
    ArchiveVerification result = archive.verify();
    assertThat(result.getProblemsList()).isEmpty();
    assertThat(result.getComparisons()).isEqualTo(3);
  }

  private static void write(ArchivedCluster cluster) throws IOException {
    cluster.b.run("SET {b}n 100");
    cluster.c.run("SET {c}n 0");
    cluster.c.runIn(1, ArchivedShard.argv("SET k v EX 1000"));
    cluster.base();
    cluster.at(1);
    cluster.transact(cluster.b, "DECR {b}n", cluster.c, "INCR {c}n");
    cluster.a.run("SADD {a}set a b c d e f", "SPOP {a}set 4", "JSON.SET {a}json $ {\"a\":[1]}");
    cluster.a.skip(new byte[] {99});
    cluster.move(1, SlotSet.ALL.where(slot -> slot >= 5000 && slot < 10_000), cluster.c, cluster.a);
    cluster.upload();
    cluster.metadata.addSettingsBuilder().setName("maxmemory").setValue("1000000");
    cluster.uploadMetadata();
    cluster.a.run("INCR {c}n");
    cluster.transact(cluster.b, "FLUSHALL", cluster.a, "FLUSHALL");
    cluster.base();
    cluster.b.run("SET {b}after 1");
    cluster.upload();
  }
}
