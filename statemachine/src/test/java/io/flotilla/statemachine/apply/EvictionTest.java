package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.keyspace.EvictionPolicy;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * What a machine counts, which keys it offers its leader, and what an eviction does when it comes
 * through the log.
 */
final class EvictionTest {
  private static final CommandTable TABLE = new CommandTable(Families.ALL);

  private final BareMachine shard = new BareMachine(TABLE);
  private final long emptyBytes = shard.machine().bytes();
  private long settingsVersion;

  EvictionTest() {
    shard.watchReads(false);
  }

  private void policy(String name) {
    shard.control(now ->
        new Entry.Settle(
            now, ++settingsVersion, Map.of("maxmemory", "1", "maxmemory-policy", name)));
  }

  private Reply ask(String line) {
    return shard.answer(argv(line));
  }

  private long number(String line) {
    return ((Reply.Int) ask(line)).value();
  }

  /** Asks so many times, with the count in the place of #. */
  private void repeat(int times, String line) {
    IntStream.range(0, times).forEach(i -> ask(line.replace("#", "" + i)));
  }

  private List<Item.Watched> victims(long bytes) {
    shard.control(Entry.Advance::new);
    return shard.machine().victims(bytes, shard.machine().machineTimeMillis());
  }

  private List<String> names(long bytes) {
    return victims(bytes).stream().map(each -> Ascii.text(each.key())).toList();
  }

  private void evict(List<Item.Watched> keys) {
    shard.control(now -> new Entry.Evict(now, keys));
  }

  @Test
  void everyTypeIsCountedAsItGrowsAndAlikeAfterASnapshot() {
    for (String line :
        List.of("APPEND k ", "RPUSH k ", "SADD k #", "HSET k # ", "ZADD k # #", "XADD k * f ")) {
      repeat(1000, line + "x".repeat(100));
      long counted = shard.machine().bytes();
      assertThat(counted - emptyBytes).as(line).isBetween(100_000L, 300_000L);
      shard.reborn();
      assertThat(shard.machine().bytes()).as(line).isEqualTo(counted);
      ask("EXPIRE k 100");
      ask("RENAME k other");
      ask("DEL other");
      assertThat(shard.machine().bytes()).as(line).isEqualTo(emptyBytes);
    }
  }

  @Test
  void whatWasReadLatelyStaysEvenIfAllOthersShareOneSlot() {
    policy("allkeys-lru");
    repeat(2000, "SET hot# v");
    repeat(2000, "SET {cold}# v");
    shard.advance(400);
    repeat(2000, "GET hot#");
    assertThat(names(20_000))
        .hasSizeBetween(200, 260)
        .doesNotHaveDuplicates()
        .allMatch(name -> name.contains("cold"));
  }

  @Test
  void whatIsReadOftenOutlastsWhatIsNew() {
    policy("allkeys-lfu");
    ask("SET often v");
    assertThat(number("OBJECT FREQ often")).isEqualTo(5);
    repeat(1000, "GET often");
    long frequency = number("OBJECT FREQ often");
    assertThat(frequency).as("Redis documents 18").isBetween(12L, 26L);
    shard.advance(120_000);
    assertThat(number("OBJECT FREQ often")).isEqualTo(frequency - 2);
    ask("SET new v");
    assertThat(names(1)).containsExactly("new");
  }

  @Test
  void volatilePoliciesTakeOnlyKeysWithADeadline() {
    repeat(2000, "HSET h# f v");
    repeat(2000, "HEXPIRE h# 50 FIELDS 1 f");
    ask("SET late v EX 200");
    for (String name : List.of("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl")) {
      policy(name);
      assertThat(names(1)).as(name).containsExactly("late");
    }
    ask("SET soon v EX 100");
    assertThat(names(1 << 20)).containsExactly("soon", "late");
    evict(victims(1 << 20));
    assertThat(shard.machine().canEvict()).isFalse();
  }

  @Test
  void afterASnapshotWhatWasWrittenFirstGoesFirst() {
    policy("allkeys-lru");
    repeat(100, "SET k# v");
    shard.reborn();
    assertThat(names(100)).containsExactly("k0", "k1");
  }

  @Test
  void aKeyThatWasWrittenSinceItWasChosenStays() {
    policy("allkeys-random");
    ask("MSET a 1 b 1");
    List<Item.Watched> both = victims(1000);
    ask("SET a 2");
    shard.listen(true);
    evict(both);
    assertThat(shard.events()).singleElement().asString().contains("evicted", "b");
    assertThat(number("EXISTS a")).isOne();
    assertThat(shard.machine().evictedKeys()).isOne();
  }

  @Test
  void aKeyStaysThatThePolicyNoLongerLetsGo() {
    policy("allkeys-lru");
    ask("SET a 1");
    List<Item.Watched> chosen = victims(1);
    for (String name : List.of("noeviction", "volatile-lru")) {
      policy(name);
      evict(chosen);
      assertThat(number("EXISTS a")).as(name).isOne();
    }
  }

  @Test
  void aTransactionThatWatchesAnEvictedKeyAborts() {
    policy("allkeys-lru");
    ask("SET a 1");
    List<Item.Watched> watched = victims(1);
    evict(watched);
    Item exec = new Item.Transaction(watched, List.<byte[][]>of(argv("SET a 2")));
    shard.control(
        now -> new Entry.Batch(new BatchId(new NodeId("ab".repeat(20)), 1, 1), now, List.of(exec)));
    assertThat(number("EXISTS a")).isZero();
  }

  @Test
  void whoWaitsInAGroupHearsThatItsStreamWasEvicted() {
    List<Effects.Effect> heard = new ArrayList<>();
    shard.machine().effects().tell(heard::add);
    policy("allkeys-lru");
    ask("XGROUP CREATE s g $ MKSTREAM");
    ask("XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
    evict(victims(1));
    shard.machine().effects().release();
    assertThat(heard).singleElement().asString().contains("NOGROUP");
  }

  @Test
  void toLookAtAKeyIsNotToUseIt() {
    ask("SET a 1");
    shard.advance(7000);
    List.of("TTL a", "TYPE a", "EXISTS a", "OBJECT ENCODING a", "MEMORY USAGE a", "SCAN 0")
        .forEach(this::ask);
    shard.machine().countUses(false);
    ask("GET a");
    assertThat(number("OBJECT IDLETIME a")).isEqualTo(7);
    ask("TOUCH a");
    assertThat(number("OBJECT IDLETIME a")).isZero();
  }

  /** Else a script could store what one replica has seen and another has not. */
  @Test
  void whatEveryReplicaRunsLearnsNothingOfUses() {
    ask("SET a 1");
    shard.advance(7000);
    assertThat(number("EVAL return(redis.call('object','idletime','a')) 0")).isZero();
    assertThat(number("EVAL_RO return(redis.call('object','idletime','a')) 0")).isEqualTo(7);
    policy("allkeys-lfu");
    repeat(100, "GET a");
    assertThat(number("EVAL return(redis.call('object','freq','a')) 0")).isEqualTo(5);
  }

  @Test
  void nothingGoesWhileAReplicaMayNotKnowTheEntry() {
    Map<String, String> cache = Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-lfu");
    assertThat(MemorySettings.of(cache, 1).policy()).isEqualTo(EvictionPolicy.NOEVICTION);
    assertThat(MemorySettings.of(cache, 2).evicts()).isTrue();
  }
}
