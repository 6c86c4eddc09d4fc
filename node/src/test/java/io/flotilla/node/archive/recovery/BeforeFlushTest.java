package io.flotilla.node.archive.recovery;

import static io.flotilla.node.archive.recovery.ArchivedCluster.time;
import static io.flotilla.node.archive.recovery.Recoveries.LAST_FLUSH;
import static io.flotilla.node.archive.recovery.Recoveries.beforeFlush;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.ByteString;
import io.flotilla.node.rdbimport.IndexLoader;
import io.flotilla.proto.recovery.ArchiveListing.Flush;
import io.flotilla.proto.recovery.RecoveryTarget;
import io.flotilla.proto.text.Times;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.io.IOException;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Flushes are numbered as their user sent them, and a recovery stops just before one. */
final class BeforeFlushTest extends ArchiveFixture {
  private void fill(String value) {
    cluster.b.run("SET {b} " + value);
    cluster.c.run("SET {c} " + value);
    cluster.a.run("SET {a} " + value);
  }

  private void flushOneByOne(long pauseMillis) {
    for (ArchivedShard shard : cluster.shards) {
      shard.run("FLUSHALL");
      cluster.now += pauseMillis;
    }
  }

  @Test
  void eachShardEndsAtItsOwnFlush() throws IOException {
    cluster.base();
    fill("1");
    cluster.b.run("FLUSHALL");
    cluster.b.run("SET {b}after 1");
    cluster.at(2);
    cluster.c.run("SET {c} 2");
    cluster.base();
    cluster.c.run("FLUSHALL");
    cluster.at(4);
    cluster.a.run("FLUSHALL");
    cluster.upload();

    assertThat(archive.list().getFlushesList())
        .extracting(Flush::getNumber, Flush::getTimeMillis, Flush::getCommand, Flush::getShardsList)
        .containsExactly(tuple(1, time(0), "FLUSHALL", List.of(0, 1, 2)));
    assertThat(archive.export(LAST_FLUSH)).isEqualTo(Map.of("{b}", "1", "{c}", "2", "{a}", "1"));
    assertThat(archive.notices).noneMatch(notice -> notice.startsWith("Warning"));
  }

  @Test
  void warningNamesTheTimeOfWritesThatFollowAnotherShardsFlush() throws IOException {
    cluster.base();
    fill("1");
    cluster.b.run("FLUSHALL");
    cluster.transact(cluster.b, "SET {b} 2", cluster.c, "SET {c} 2");
    cluster.c.run("SET {c}later 1");
    cluster.at(4);
    cluster.c.run("FLUSHALL");
    cluster.a.run("FLUSHALL");
    cluster.upload();

    assertThat(archive.export(LAST_FLUSH)).isEqualTo(Map.of("{a}", "1", "{b}", "1", "{c}", "1"));
    assertThat(archive.notices)
        .filteredOn(notice -> notice.startsWith("Warning"))
        .singleElement()
        .asString()
        .contains("shard 1", "lack its last writes")
        .endsWith("--at " + Times.format(time(4) - 1, ZoneOffset.UTC) + ".");
    assertThat(archive.export(RecoveryTarget.newBuilder().setAtMillis(time(4) - 1).build()))
        .contains(entry("{c}", "2"), entry("{c}later", "1"));
  }

  @ParameterizedTest
  @CsvSource({"21, true", "17, true", "14, false"})
  void indexesReturnEvenIfASlowClockDatedTheirDrop(int dropSeconds, boolean recovered)
      throws IOException {
    cluster.base();
    fill("1");
    cluster.at(5);
    cluster
        .metadata
        .addSearchChanges(1)
        .addSearchIndexesBuilder()
        .setName(ByteString.copyFromUtf8("idx"));
    cluster.uploadMetadata();
    cluster.at(20);
    flushOneByOne(0);
    cluster.at(dropSeconds);
    cluster.metadata.addSearchChanges(2).clearSearchIndexes();
    cluster.uploadMetadata();
    cluster.at(30);
    cluster.upload();

    archive.export(LAST_FLUSH);
    assertThat(archive.fields.containsKey(IndexLoader.AUX_FIELD)).isEqualTo(recovered);
    assertThat(archive.notices.toString().contains("recovered too"))
        .isEqualTo(recovered && dropSeconds < 20);
    archive.export(Recoveries.at(10));
    assertThat(archive.fields.get(IndexLoader.AUX_FIELD)).contains("idx");
    archive.export(Recoveries.LATEST);
    assertThat(archive.fields).doesNotContainKey(IndexLoader.AUX_FIELD);
  }

  @Test
  void twoFlushesOfOneShardAreSeparateHoweverClose() throws IOException {
    cluster.base();
    fill("1");
    flushOneByOne(10);
    fill("2");
    flushOneByOne(10);
    cluster.upload();
    cluster.b.uploadedIndex = 0;
    cluster.upload(cluster.b);

    assertThat(archive.list().getFlushesList())
        .extracting(Flush::getShardsCount)
        .containsExactly(3, 3);
    assertThat(archive.export(beforeFlush(1)).values()).containsExactly("1", "1", "1");
    assertThat(archive.export(LAST_FLUSH).values()).containsExactly("2", "2", "2");
    assertThat(archive.notices)
        .anyMatch(notice ->
            notice.contains("use --before-flush 1") && notice.contains("--existing replace"));
    assertThat(archive.failure(beforeFlush(3)).getMessage()).contains("last flush is number 2");
  }

  @Test
  void distantFlushesAndOtherDatabasesAreSeparate() throws IOException {
    cluster.base();
    cluster.c.runIn(1, ArchivedShard.argv("SET k 1"));
    cluster.b.run("FLUSHALL");
    cluster.at(1);
    cluster.c.runIn(1, ArchivedShard.argv("FLUSHDB"));
    cluster.at(5.001);
    cluster.a.run("FLUSHALL");
    cluster.upload();

    assertThat(archive.list().getFlushesList())
        .extracting(Flush::getCommand)
        .containsExactly("FLUSHALL", "FLUSHDB 1", "FLUSHALL");
    assertThat(archive.export(beforeFlush(2))).containsOnly(entry("1:k", "1"));
  }

  @Test
  void otherShardsKeepEarlierWritesDespiteTheirClocksButNoLaterFlush() throws IOException {
    cluster.base();
    cluster.c.aheadMillis = 200;
    fill("1");
    cluster.b.run("FLUSHALL");
    cluster.a.run("FLUSHDB");
    cluster.at(1);
    cluster.c.run("SET {c} 2");
    cluster.upload();

    assertThat(archive.export(beforeFlush(1)).values()).containsExactly("1", "1", "1");
  }

  @Test
  void flushedShardKeepsWritesAfterATransactionWithShardsWhoseClocksAreAhead() throws IOException {
    cluster.base();
    cluster.c.aheadMillis = 4500;
    cluster.a.aheadMillis = 9000;
    cluster.transact(cluster.a, "SET {a} 1", cluster.c, "SET {c}first 1");
    cluster.transact(cluster.c, "SET {c} 1", cluster.b, "SET {b} 1");
    cluster.b.run("SET {b}acknowledged 1");
    cluster.b.run("FLUSHALL");
    cluster.c.run("SET {c}after 1");
    cluster.upload();

    assertThat(archive.export(LAST_FLUSH))
        .containsOnlyKeys("{a}", "{b}", "{c}", "{c}first", "{b}acknowledged");
  }

  @Test
  void transactionsThatShareAnEntryAreOneFlush() throws IOException {
    cluster.base();
    ArchivedShard home = cluster.b;
    ArchivedShard other = cluster.c;
    List<TransactionStep.Decide> decides = new ArrayList<>();
    for (int database = 0; database <= 1; database++) {
      other.runIn(database, ArchivedShard.argv("SET {c} 1"));
      TransactionId id = new TransactionId(home.id, home.sender, database + 1);
      var lock =
          new TransactionStep.Lock(
              id, List.of(), List.of(), 1 << database, false, false, true, false);
      home.step(lock);
      other.step(lock);
      var others = new TreeMap<>(Map.of(other.id, ArchivedCluster.effects(database + ":FLUSHDB")));
      decides.add(new TransactionStep.Decide(id, Effects.NONE, others, other.here()));
    }
    home.step(decides.getFirst(), decides.getLast());
    for (TransactionStep.Decide decide : decides.reversed()) {
      Effects effects = decide.others().firstEntry().getValue();
      other.step(new TransactionStep.Commit(decide.id(), effects, home.here()));
    }
    cluster.upload();

    assertThat(archive.list().getFlushesList())
        .extracting(Flush::getCommand)
        .containsExactly("FLUSHDB 0,1");
    assertThat(archive.export(LAST_FLUSH)).containsOnlyKeys("{c}", "1:{c}");
  }

  @ParameterizedTest
  @ValueSource(strings = {"small", "chunked DECIDE", "chunked COMMIT", "level 4"})
  void transactionIsOneFlushEvenIfItsCommitIsLate(String steps) throws IOException {
    cluster.b.chunksSteps = steps.equals("chunked DECIDE");
    cluster.c.chunksSteps = steps.equals("chunked COMMIT");
    cluster.shards.forEach(shard -> shard.omitsFlushSteps = steps.equals("level 4"));
    cluster.base();
    fill("1");
    cluster.c.aheadMillis = 30_000;
    cluster.transact(cluster.b, "FLUSHALL", cluster.c, "FLUSHALL");
    cluster.upload();

    assertThat(archive.list().getFlushesList()).hasSize(1);
    assertThat(archive.export(LAST_FLUSH).values()).containsExactly("1", "1", "1");
    assertThat(archive.notices).noneMatch(notice -> notice.contains("lack its last writes"));
  }

  @ParameterizedTest
  @CsvSource({"SET {b} 2, FLUSHDB 1", "FLUSHDB, 'FLUSHDB 0,1'"})
  void transactionCanFlushADatabaseOutsideItsHome(String atHome, String listed) throws IOException {
    cluster.base();
    cluster.b.aheadMillis = 3000;
    cluster.b.run("SET {b} 1");
    cluster.c.runIn(1, ArchivedShard.argv("SET k 1"));
    cluster.transact(cluster.b, atHome, cluster.c, "1:FLUSHDB");
    cluster.upload();

    assertThat(archive.list().getFlushesList())
        .extracting(Flush::getCommand)
        .containsExactly(listed);
    assertThat(archive.export(LAST_FLUSH)).containsOnly(entry("{b}", "1"), entry("1:k", "1"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"FLUSHALL", "EVAL return~redis.call('flush'..'all') 0"})
  void earlierItemsOfTheFlushingEntryAreKept(String flush) throws IOException {
    cluster.base();
    cluster.b.run("SET {b}n 1");
    cluster.b.run(
        "INCR {b}n", "EVAL return~redis.call('incr',KEYS[1]) 1 {b}n", flush, "SET {b}x 1");
    cluster.upload();

    assertThat(archive.export(LAST_FLUSH)).containsOnly(entry("{b}n", "3"));
  }

  @Test
  void flushIsNotRecoverableUntilAllShardsHaveReachedIt() throws IOException {
    cluster.base();
    assertThat(archive.failure(LAST_FLUSH).getMessage()).contains("has no flush");
    cluster.at(10);
    flushOneByOne(0);
    cluster.upload(cluster.b);

    assertThat(archive.list().getFlushes(0).getRecoverable()).isFalse();
    assertThat(archive.failure(LAST_FLUSH).getMessage())
        .contains("just before flush 1", "nearest recoverable times");
  }

  @Test
  void flushThatWasDecidedBeforeTheOnlyBaseIsNotRecoverable() throws IOException {
    fill("1");
    cluster.transact(
        cluster.b,
        "FLUSHALL",
        cluster.c,
        "FLUSHALL",
        () -> {
          String expired = cluster.upload(cluster.b);
          cluster.base();
          cluster.delete(expired);
        });
    cluster.upload();

    assertThat(archive.list().getFlushes(0).getRecoverable()).isFalse();
    assertThat(archive.failure(LAST_FLUSH).getMessage()).contains("just before flush 1");
  }

  @Test
  void corruptSegmentWithAFlushDoesNotRenumberTheOthers() throws IOException {
    cluster.base();
    cluster.b.run("FLUSHALL");
    cluster.upload();
    cluster.at(100);
    cluster.b.run("FLUSHALL");
    String last = cluster.upload(cluster.b);
    cluster.corrupt(last);

    assertThat(archive.failure(LAST_FLUSH).getMessage()).contains(last);
  }
}
