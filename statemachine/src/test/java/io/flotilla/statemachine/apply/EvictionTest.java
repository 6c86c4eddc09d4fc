package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.keyspace.EvictionPolicy;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Tests memory accounting, the selection of eviction candidates, and applying evictions from the
 * log.
 */
final class EvictionTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private final BareMachine shard = new BareMachine(TABLE);
  private final long emptyBytes = shard.machine().bytes();
  private long settingsVersion;

  EvictionTest() {
    shard.verifyReads(false);
  }

  private void policy(String name) {
    shard.control(now ->
        new LogEntry.Settle(
            now, ++settingsVersion, Map.of("maxmemory", "1", "maxmemory-policy", name)));
  }

  private Reply run(String line) {
    return shard.execute(argv(line));
  }

  private long number(String line) {
    return ((Reply.Int) run(line)).value();
  }

  /** Runs the command this many times, replacing # with the iteration number. */
  private void repeat(int times, String line) {
    IntStream.range(0, times).forEach(i -> run(line.replace("#", "" + i)));
  }

  private List<BatchItem.Watched> candidates(long bytes) {
    shard.control(LogEntry.Advance::new);
    return shard.machine().evictionCandidates(bytes, shard.machine().replicatedTimeMillis());
  }

  private List<String> names(long bytes) {
    return candidates(bytes).stream().map(each -> Ascii.text(each.key())).toList();
  }

  private void evict(List<BatchItem.Watched> keys) {
    shard.control(now -> new LogEntry.Evict(now, keys));
  }

  @Test
  void memoryAccountingTracksEveryTypeAndSurvivesSnapshot() {
    for (String line :
        List.of("APPEND k ", "RPUSH k ", "SADD k #", "HSET k # ", "ZADD k # #", "XADD k * f ")) {
      repeat(1000, line + "x".repeat(100));
      long counted = shard.machine().bytes();
      assertThat(counted - emptyBytes).as(line).isBetween(100_000L, 300_000L);
      shard.restoreFromSnapshot();
      assertThat(shard.machine().bytes()).as(line).isEqualTo(counted);
      run("EXPIRE k 100");
      run("RENAME k other");
      run("DEL other");
      assertThat(shard.machine().bytes()).as(line).isEqualTo(emptyBytes);
    }
  }

  @Test
  void lruKeepsRecentKeysEvenIfColdKeysShareOneSlot() {
    policy("allkeys-lru");
    repeat(2000, "SET hot# v");
    repeat(2000, "SET {cold}# v");
    shard.advance(400);
    repeat(2000, "GET hot#");
    assertThat(names(12_000))
        .hasSizeBetween(200, 260)
        .doesNotHaveDuplicates()
        .allMatch(name -> name.contains("cold"));
  }

  @Test
  void lfuEvictsNewKeyBeforeFrequentKey() {
    policy("allkeys-lfu");
    run("SET often v");
    assertThat(number("OBJECT FREQ often")).isEqualTo(5);
    repeat(1000, "GET often");
    long frequency = number("OBJECT FREQ often");
    assertThat(frequency).as("Redis documents 18").isBetween(12L, 26L);
    shard.advance(120_000);
    assertThat(number("OBJECT FREQ often")).isEqualTo(frequency - 2);
    run("SET new v");
    assertThat(names(1)).containsExactly("new");
  }

  @Test
  void lrmCountsOnlyModifications() {
    policy("allkeys-lrm");
    for (String key : List.of("read", "unchanged", "extended", "expiring", "later")) {
      run("SADD " + key + " a");
      shard.advance(1000);
    }
    run("SADD extended b");
    shard.advance(1000);
    run("EXPIRE expiring 1000");
    shard.advance(1000);
    run("SMEMBERS read");
    run("TOUCH read");
    run("SADD unchanged a");

    assertThat(names(1 << 20))
        .containsExactly("read", "unchanged", "later", "extended", "expiring");
    assertThat(number("OBJECT IDLETIME read")).isEqualTo(7);
  }

  @Test
  void volatilePoliciesEvictOnlyKeysWithTtl() {
    repeat(2000, "HSET h# f v");
    repeat(2000, "HEXPIRE h# 50 FIELDS 1 f");
    run("SET late v EX 200");
    for (String name :
        List.of(
            "volatile-lru", "volatile-lfu", "volatile-lrm", "volatile-random", "volatile-ttl")) {
      policy(name);
      assertThat(names(1)).as(name).containsExactly("late");
    }
    run("SET soon v EX 100");
    assertThat(names(1 << 20)).containsExactly("soon", "late");
    evict(candidates(1 << 20));
    assertThat(shard.machine().canEvict()).isFalse();
  }

  @Test
  void oldestWriteIsEvictedFirstAfterRestore() {
    policy("allkeys-lru");
    repeat(100, "SET k# v");
    shard.restoreFromSnapshot();
    assertThat(names(60)).containsExactly("k0", "k1");
  }

  @Test
  void keyWrittenAfterSelectionIsNotEvicted() {
    policy("allkeys-random");
    run("MSET a 1 b 1");
    List<BatchItem.Watched> both = candidates(1000);
    run("SET a 2");
    shard.listen(true);
    evict(both);
    assertThat(shard.events()).singleElement().asString().contains("evicted", "b");
    assertThat(number("EXISTS a")).isOne();
    assertThat(shard.machine().evictedKeys()).isOne();
  }

  @Test
  void policyChangeCancelsEviction() {
    policy("allkeys-lru");
    run("SET a 1");
    List<BatchItem.Watched> chosen = candidates(1);
    for (String name : List.of("noeviction", "volatile-lru")) {
      policy(name);
      evict(chosen);
      assertThat(number("EXISTS a")).as(name).isOne();
    }
  }

  @Test
  void evictingWatchedKeyAbortsTransaction() {
    policy("allkeys-lru");
    run("SET a 1");
    List<BatchItem.Watched> watched = candidates(1);
    evict(watched);
    BatchItem exec = new BatchItem.Transaction(watched, List.<byte[][]>of(argv("SET a 2")));
    shard.control(now ->
        new LogEntry.Batch(new BatchId(new NodeId("ab".repeat(20)), 1, 1), now, List.of(exec)));
    assertThat(number("EXISTS a")).isZero();
  }

  @Test
  void evictingStreamUnblocksGroupReader() {
    List<BlockedClientEffects.Effect> effects = new ArrayList<>();
    shard.machine().effects().setListener(effects::add);
    policy("allkeys-lru");
    run("XGROUP CREATE s g $ MKSTREAM");
    run("XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
    evict(candidates(1));
    shard.machine().effects().release();
    assertThat(effects).singleElement().asString().contains("NOGROUP");
  }

  @Test
  void inspectingKeyDoesNotCountAsAccess() {
    run("SET a 1");
    shard.advance(7000);
    List.of("TTL a", "TYPE a", "EXISTS a", "OBJECT ENCODING a", "MEMORY USAGE a", "SCAN 0")
        .forEach(this::run);
    shard.control(LogEntry.Advance::new);
    byte[][] get = argv("GET a");
    Command command = requireNonNull(TABLE.find(get));
    UnloggedRead untracked = new UnloggedRead().usesKeys(false);
    assertThat(shard.machine().read(untracked, command, get, 0, 0)).isInstanceOf(Reply.Bulk.class);
    assertThat(number("OBJECT IDLETIME a")).isEqualTo(7);
    run("TOUCH a");
    assertThat(number("OBJECT IDLETIME a")).isZero();
  }

  /** Otherwise a script could store access statistics that differ between replicas. */
  @Test
  void loggedScriptsCannotSeeUnrecordedAccessStats() {
    run("SET a 1");
    shard.advance(7000);
    assertThat(run("EVAL return(redis.call('object','idletime','a')) 0"))
        .asString()
        .contains("did not record");
    assertThat(number("EVAL_RO return(redis.call('object','idletime','a')) 0")).isEqualTo(7);
    policy("allkeys-lfu");
    repeat(100, "GET a");
    assertThat(run("EVAL return(redis.call('object','freq','a')) 0"))
        .asString()
        .contains("did not record");
  }

  @Test
  void evictionIsDisabledBelowLevel2() {
    Map<String, String> cache = Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-lfu");
    assertThat(ClusterSettings.memory(cache, 1).policy()).isEqualTo(EvictionPolicy.NOEVICTION);
    assertThat(ClusterSettings.memory(cache, 2).evicts()).isTrue();
  }
}
