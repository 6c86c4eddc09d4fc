package io.flotilla.node.archive.recovery;

import static io.flotilla.node.archive.recovery.ArchivedCluster.time;
import static io.flotilla.node.archive.recovery.Recoveries.LATEST;
import static io.flotilla.node.archive.recovery.Recoveries.at;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;
import static org.assertj.core.api.Assertions.tuple;

import io.flotilla.proto.recovery.ArchiveListing.Window;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The log of a removed shard ends early, which must neither lose nor hide later writes. */
final class RemovedShardTest extends ArchiveFixture {
  private static final SlotSet SLOTS_OF_C =
      SlotSet.ALL.where(slot -> slot >= 5000 && slot < 10_000);

  @Test
  void stepThatFollowsItsLastUploadDoesNotEndAnotherLog() throws IOException {
    cluster.base();
    cluster.move(1, SLOTS_OF_C, cluster.c, cluster.a);
    cluster.upload();
    cluster.c.step(new TransactionStep.Forget(List.of()));
    cluster.b.step(new TransactionStep.Forget(List.of(), cluster.c.here()));
    cluster.removeShard(cluster.c);
    cluster.at(500);
    cluster.b.run("SET {b}k 1");
    cluster.upload();

    assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "1"));
    assertThat(archive.notices).isEmpty();
  }

  @Test
  void missingLastSegmentIsDamage() throws IOException {
    cluster.base();
    writeAt(10);
    cluster.at(20);
    cluster.move(1, SLOTS_OF_C, cluster.c, cluster.a);
    cluster.delete(cluster.upload(cluster.c));
    cluster.removeShard(cluster.c);
    cluster.at(500);
    cluster.a.run("SET {a}k 1");
    cluster.upload();

    String problem = "log of shard 1 ends at entry";
    assertThat(archive.verify().getProblemsList()).singleElement().asString().contains(problem);
    assertThat(archive.failure(LATEST).getMessage()).contains(problem, "2026-12-29T14:00:10.000Z");
    assertThat(archive.export(at(10))).containsOnly(entry("{b}k", "10"));
    cluster.base();
    assertThat(archive.verify().getProblemsList()).singleElement().asString().contains(problem);
  }

  @Test
  void removalWhileTheArchiveIsStoppedEndsTheWindow() throws IOException {
    cluster.base();
    writeAt(10);
    cluster.at(500);
    cluster.metadata.getArchiveBuilder().setGeneration(2);
    ArchivedShard added = cluster.addShard(new LogEntry.SlotRange(0, 16_383, 2));
    added.uploadedIndex = added.index();
    for (ArchivedShard shard : List.of(cluster.a, cluster.b, cluster.c)) {
      cluster.removeShard(shard);
    }
    cluster.at(501);
    cluster.base();
    cluster.upload();

    assertThat(archive.list().getWindowsList())
        .extracting(Window::getFromMillis, Window::getToMillis)
        .containsExactly(tuple(time(0), time(10)), tuple(time(501), time(501)));
  }
}
