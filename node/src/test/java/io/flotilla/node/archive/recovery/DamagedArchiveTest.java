package io.flotilla.node.archive.recovery;

import static io.flotilla.node.archive.recovery.ArchivedCluster.time;
import static io.flotilla.node.archive.recovery.Recoveries.LATEST;
import static io.flotilla.node.archive.recovery.Recoveries.at;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.ByteString;
import io.flotilla.proto.recovery.ArchiveListing;
import io.flotilla.proto.recovery.ArchiveVerification;
import io.flotilla.proto.recovery.RecoveryFailure;
import io.flotilla.proto.recovery.RecoveryFailure.Kind;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Gaps, and missing, corrupt and foreign objects, as list, export and verify report them. */
final class DamagedArchiveTest extends ArchiveFixture {
  @Test
  void intactArchiveIsOneWindowAndVerifies() throws IOException {
    cluster.base();
    writeAt(10);
    cluster.base();
    writeAt(20);
    for (String foreign : List.of("README", "other/base/x", "cluster1/log/g0/notes.txt")) {
      Files.createDirectories(cluster.directory.resolve(foreign).getParent());
      Files.writeString(cluster.directory.resolve(foreign), "foreign");
    }

    ArchiveVerification result = archive.verify();

    assertThat(result.getProblemsList()).isEmpty();
    assertThat(result.getGapsList()).isEmpty();
    assertThat(result.getWindowsList()).hasSize(1);
    assertThat(result.getComparisons()).isEqualTo(3);
    assertThat(result.getKeys()).isEqualTo(1);
  }

  @Test
  void timeOutsideEveryWindowNamesTheNearestOnes() throws IOException {
    cluster.base();
    writeAt(10);
    cluster.delete(writeAt(20));
    String afterHole = writeAt(30);
    cluster.at(40);
    cluster.base();
    writeAt(50);

    assertThat(archive.list().getGapsList())
        .extracting(ArchiveListing.Gap::getFromMillis, ArchiveListing.Gap::getToMillis)
        .containsExactly(tuple(time(10), time(40)));
    RecoveryFailure failure = archive.failure(at(25));
    assertThat(failure.getKind()).isEqualTo(Kind.KIND_UNRECOVERABLE);
    assertThat(failure.getMessage())
        .contains(afterHole)
        .endsWith(
            "2026-12-29T14:00:00.000Z to 2026-12-29T14:00:10.000Z, and"
                + " 2026-12-29T14:00:40.000Z to 2026-12-29T14:00:50.000Z.");
    assertThat(archive.failure(at(-1)).getMessage())
        .contains("14:00:10")
        .doesNotContain("14:00:40");
    assertThat(archive.failure(at(51)).getMessage())
        .contains("14:00:40")
        .doesNotContain("14:00:10");
    assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "50"));
    assertThat(archive.verify().getGapsList()).hasSize(1);
  }

  @Test
  void logsThatHaveNotCaughtUpWithANewBaseAreNoGap() throws IOException {
    cluster.base();
    writeAt(10);
    cluster.at(15);
    cluster.base();

    assertThat(archive.list().getGapsList()).isEmpty();
    assertThat(archive.verify().getProblemsList()).isEmpty();
  }

  @Test
  void shardRemovedWithAnIncompleteLogEndsTheWindow() throws IOException {
    cluster.base();
    writeAt(10);
    cluster.move(1, SlotSet.ALL.where(slot -> slot >= 5000 && slot < 10_000), cluster.c, cluster.a);
    cluster.metadata.getArchiveBuilder().setGapRequest(1);
    cluster.removeShard(cluster.c);
    cluster.at(20);
    cluster.base();
    cluster.upload();

    assertThat(archive.list().getGapsList())
        .extracting(ArchiveListing.Gap::getFromMillis, ArchiveListing.Gap::getToMillis)
        .containsExactly(tuple(time(10), time(20)));
  }

  @Test
  void missingSegmentFailsTheDefaultTargetInsteadOfLosingLaterWrites() throws IOException {
    cluster.base();
    writeAt(10);
    cluster.delete(writeAt(20));
    String afterHole = writeAt(30);

    assertThat(archive.failure(LATEST).getMessage())
        .contains("shard 0 lacks entries 9 to 10", afterHole, "--at 2026-12-29T14:00:10.000Z");
    assertThat(archive.export(at(10))).containsOnly(entry("{b}k", "10"));
    assertThat(archive.verify().getProblemsList()).singleElement().asString().contains(afterHole);
  }

  @Test
  void corruptSegmentIsNamedWhenItIsNeeded() throws IOException {
    cluster.base();
    String first = writeAt(10);
    cluster.at(15);
    cluster.base();
    writeAt(20);
    cluster.corrupt(first);

    assertThat(archive.failure(at(12)).getMessage()).contains(first, "corrupt");
    assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "20"));
    assertThat(archive.verify().getProblemsList()).singleElement().asString().contains(first);
  }

  @ParameterizedTest
  @ValueSource(strings = {"missing part", "corrupt part", "corrupt manifest"})
  void damagedBaseIsNamedAndThePreviousOneServes(String damage) throws IOException {
    cluster.base();
    writeAt(10);
    cluster.base();
    writeAt(20);
    String key =
        damage.endsWith("part")
            ? cluster.keys.part(time(10), "g1", 0)
            : cluster.keys.manifest(time(10));
    if (damage.startsWith("missing")) {
      cluster.delete(key);
    } else {
      cluster.corrupt(key);
    }

    assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "20"));
    assertThat(archive.notices).singleElement().asString().contains(key);
    assertThat(archive.verify().getProblemsList()).singleElement().asString().contains(key);
    cluster.delete(cluster.keys.manifest(time(0)));
    assertThat(archive.failure(LATEST).getMessage()).contains("no usable base", key);
  }

  @Test
  void olderBaseDoesNotSilentlyReplaceOneThatItsLogsDoNotReach() throws IOException {
    cluster.base();
    writeAt(10);
    cluster.at(20);
    cluster.base();
    cluster.corrupt(cluster.keys.part(time(20), "g0", 0));

    assertThat(archive.failure(LATEST).getMessage()).contains("g0.000000", "--at");
  }

  @Test
  void corruptMetadataRecordIsNamed() throws IOException {
    cluster.base();
    cluster.at(5);
    String record = cluster.uploadMetadata();
    writeAt(10);
    cluster.corrupt(record);

    assertThat(archive.export(at(4))).isEmpty();
    assertThat(archive.failure(LATEST).getMessage()).contains(record);
    assertThat(archive.verify().getProblemsList()).singleElement().asString().contains(record);
  }

  @Test
  void verifyFindsALogThatDoesNotProduceTheNextBase() throws IOException {
    cluster.base();
    cluster.b.run("SET {b}k 1");
    cluster.b.machine.apply(
        1,
        cluster.b.index() + 1,
        new LogEntry.Scripts(0, List.of(ByteString.copyFromUtf8("return 1"))));
    cluster.at(10);
    cluster.base();
    cluster.upload();

    assertThat(archive.verify().getProblemsList())
        .singleElement()
        .asString()
        .contains("shard 0 gives other data");
  }

  @Test
  void severalClustersRequireAChoice() throws IOException {
    Files.createDirectories(cluster.directory);
    assertThat(archive.failure(LATEST).getMessage()).contains("no archive");
    cluster.base();
    ArchivedCluster other = new ArchivedCluster(cluster.directory, "second");
    other.b.run("SET {b}k other");
    other.base();

    RecoveryFailure failure = archive.failure(LATEST);
    assertThat(failure.getKind()).isEqualTo(Kind.KIND_USAGE);
    assertThat(failure.getMessage()).contains("--cluster", "cluster1", "second");
    archive.request.setCluster("sec");
    assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "other"));
    archive.request.setCluster("third");
    assertThat(archive.failure(LATEST).getMessage()).contains("no cluster third");
  }
}
