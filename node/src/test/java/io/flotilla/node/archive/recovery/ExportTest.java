package io.flotilla.node.archive.recovery;

import static io.flotilla.node.archive.recovery.ArchivedCluster.time;
import static io.flotilla.node.archive.recovery.Recoveries.END;
import static io.flotilla.node.archive.recovery.Recoveries.LATEST;
import static io.flotilla.node.archive.recovery.Recoveries.at;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;
import static org.assertj.core.api.Assertions.tuple;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import io.flotilla.proto.recovery.ArchiveListing.Window;
import io.flotilla.proto.recovery.RecoveryFailure;
import io.flotilla.proto.recovery.RecoveryFailure.Kind;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An export holds exactly the data of its time. */
final class ExportTest extends ArchiveFixture {
  @Test
  void timeSelectsEntriesWithinSegmentsAndAcrossBases() throws IOException {
    cluster.b.run("SET {b}k 0");
    cluster.base();
    for (int second = 1; second <= 9; second++) {
      cluster.at(second);
      cluster.b.run("INCR {b}k");
      if (second == 5) {
        cluster.base();
      } else if (second % 3 == 0) {
        cluster.upload();
      }
    }

    for (int second = 1; second <= 9; second++) {
      assertThat(archive.export(at(second))).containsOnly(entry("{b}k", "" + second));
      assertThat(archive.export(at(second - 0.001))).containsOnly(entry("{b}k", "" + (second - 1)));
    }
  }

  @Test
  void defaultIsTheTimeThatAllShardsReachedAndEndIsEverything() throws IOException {
    cluster.base();
    writeAt(10);
    cluster.at(200);
    cluster.b.run("SET {b}k later");
    cluster.upload(cluster.b);

    assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "10"));
    assertThat(archive.notices).singleElement().asString().contains("shard 1", "--at end");
    assertThat(archive.export(END)).containsOnly(entry("{b}k", "later"));
  }

  @Test
  void overlappingSegmentsOfTwoLeadersApplyOnce() throws IOException {
    cluster.base();
    long[] firstIndexes = {1, 8, 1, 9, 12, 10};
    for (int i = 0; i < firstIndexes.length; i++) {
      cluster.at(i + 1);
      cluster.b.term++;
      cluster.b.run("INCR {b}k");
      cluster.b.uploadedIndex = firstIndexes[i] - 1;
      cluster.upload();
      assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "" + (i + 1)));
    }
    assertThat(archive.export(at(4))).containsOnly(entry("{b}k", "4"));
  }

  @Test
  void randomChoicesChunksAndSkippedEntriesReplayAsOnAReplica() throws IOException {
    cluster.base();
    ArchivedShard shard = cluster.b;
    IntStream.range(0, 100).forEach(i -> shard.run("SADD {b}set m" + i));
    shard.run("SPOP {b}set 99");
    ByteString packed = EntryCodec.pack(new BatchItem.Single(ArchivedShard.argv("SET {b}big v")));
    shard.apply(now -> new LogEntry.Chunk(now, 7, 0, packed.substring(0, 5)));
    cluster.at(1);
    cluster.base();
    shard.apply(now -> new LogEntry.Chunk(now, 7, 1, packed.substring(5)));
    shard.batch(List.of(new BatchItem.Chunked(7)));
    shard.skip(new byte[] {99});
    cluster.at(2);
    cluster.upload();
    String left = Ascii.text(((Reply.Bulk) shard.run("SPOP {b}set")[0]).bytes());

    assertThat(archive.export(at(0.5))).containsOnly(entry("{b}set", "[" + left + "]"));
    assertThat(archive.export(LATEST)).containsEntry("{b}big", "v");
    assertThat(archive.verify().getProblemsList()).isEmpty();
  }

  @Test
  void keysExpireAsOfTheRecoveredTime() throws IOException {
    cluster.base();
    cluster.b.run("SET {b}short 1 EX 3", "SET {b}long 1 EX 8");
    cluster.at(10);
    cluster.upload();

    assertThat(archive.export(at(5))).containsOnly(entry("{b}long", "1 until 8"));
    assertThat(archive.fields).containsEntry("ctime", "" + time(5) / 1000);
  }

  @Test
  void recordedClockSkewIsCorrected() throws IOException {
    cluster.base();
    cluster.upload();
    cluster.b.aheadMillis = 3_600_000;
    cluster.b.recordedSkewMillis = 3_600_000;
    cluster.at(1);
    cluster.b.run("SET {b}k 1");
    writeAt(2);

    assertThat(archive.export(at(1.5))).containsOnly(entry("{b}k", "1"));
  }

  @Test
  void settingsUsersAndLibrariesAreThoseOfTheTime() throws IOException {
    cluster.metadata.addSettingsBuilder().setName("maxmemory").setValue("1");
    cluster.base();
    cluster.at(5);
    cluster.metadata.getSettingsBuilder(0).setValue("2");
    cluster.metadata.addUsersBuilder().setName("app").setRules(ByteString.copyFromUtf8("on"));
    cluster.metadata.addLibrariesBuilder().setCode(ByteString.copyFromUtf8("code"));
    cluster.uploadMetadata();
    writeAt(10);

    archive.export(at(4));
    assertThat(archive.fields)
        .containsEntry("flotilla-setting:maxmemory", "1")
        .doesNotContainKeys("flotilla-user:app", "library");
    archive.export(at(5));
    assertThat(archive.fields)
        .contains(
            entry("flotilla-setting:maxmemory", "2"),
            entry("flotilla-user:app", "on"),
            entry("library", "code"));
  }

  @ParameterizedTest
  @ValueSource(longs = {-3500, -1500, 0, 1500, 3500})
  void transactionsAndMovesAreWholeAtEveryTimeUnderClockError(long aheadMillis) throws IOException {
    cluster.b.run("SET {b}n 100");
    cluster.c.run("SET {c}n 0");
    cluster.base();
    cluster.c.aheadMillis = aheadMillis;
    cluster.at(5);
    cluster.transact(cluster.b, "DECR {b}n", cluster.c, "INCR {c}n");
    SlotSet moving = SlotSet.ALL.where(slot -> slot >= 5000 && slot < 10_000);
    cluster.move(1, moving, cluster.c, cluster.a);
    cluster.transact(cluster.a, "INCR {c}n", cluster.b, "DECR {b}n");
    cluster.move(2, moving, cluster.a, cluster.c);
    cluster.at(25);
    cluster.upload();

    for (int second = 0; second <= 21; second++) {
      Map<String, String> keys = archive.export(at(second));
      assertThat(keys).containsOnlyKeys("{b}n", "{c}n");
      assertThat(keys.values().stream().mapToInt(Integer::parseInt).sum())
          .as("at %d", second)
          .isEqualTo(100);
    }
    assertThat(archive.export(LATEST)).containsEntry("{c}n", "2");
  }

  @Test
  void addedAndRemovedShardsBoundOnlyTheirOwnTimes() throws IOException {
    cluster.c.run("SET {c}k 1");
    cluster.base();
    cluster.at(10);
    ArchivedShard added = cluster.addShard();
    cluster.uploadMetadata();
    cluster.move(1, SlotSet.ALL.where(slot -> slot >= 5000 && slot < 10_000), cluster.c, added);
    cluster.upload();
    cluster.removeShard(cluster.c);
    cluster.at(500);
    added.run("INCR {c}k");
    cluster.upload();

    assertThat(archive.list().getWindowsList())
        .extracting(Window::getFromMillis, Window::getToMillis)
        .containsExactly(tuple(time(0), time(500)));
    for (int second : new int[] {5, 10, 11, 12, 13, 499}) {
      assertThat(archive.export(at(second))).containsOnly(entry("{c}k", "1"));
    }
    assertThat(archive.export(LATEST)).containsOnly(entry("{c}k", "2"));
    cluster.base();
    cluster.upload();
    assertThat(archive.verify().getComparisons()).isEqualTo(3);
  }

  @Test
  void shardWithoutMetadataIsRecoveredFromItsLog() throws IOException {
    cluster.base();
    ArchivedShard added = cluster.addShard();
    cluster.move(1, SlotSet.ALL.where(slot -> slot < 5000), cluster.b, added);
    added.run("SET {b}k 1");
    cluster.upload();

    assertThat(archive.export(LATEST)).containsOnly(entry("{b}k", "1"));
  }

  @Test
  void logThatIsShortenedALotIsReported() throws IOException {
    cluster.base();
    cluster.upload();
    cluster.transact(cluster.b, "SET {b}n 1", cluster.c, "SET {c}n 1");
    cluster.at(100);
    cluster.upload(cluster.b);

    assertThat(archive.export(END)).isEmpty();
    assertThat(archive.notices).singleElement().asString().contains("shard 0 is recovered only");
  }

  @Test
  void fullDiskIsNamed() throws IOException {
    archive.file = Path.of("/dev/full");
    assumeTrue(Files.isWritable(archive.file));
    cluster.base();

    RecoveryFailure failure = archive.failure(LATEST);

    assertThat(failure.getKind()).isEqualTo(Kind.KIND_LOCAL);
    assertThat(failure.getMessage()).contains("Cannot write /dev/full", "Free space");
  }
}
