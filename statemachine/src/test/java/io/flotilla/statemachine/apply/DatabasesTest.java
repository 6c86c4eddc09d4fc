package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Sixteen databases on a shard that owns all slots. */
final class DatabasesTest {
  private final PlainShard shard = new PlainShard();

  @Test
  void namesakesInTwoDatabasesAreDifferentKeys() {
    shard.run(0, "SET k zero");
    shard.run(2, "SET k two EX 100");
    shard.run(2, "SET other two");

    assertThat(shard.runAtClusterPort("GET k")).isEqualTo("\"zero\"");
    assertThat(PlainShard.shown(shard.read(2, "GET k"))).isEqualTo("\"two\"");
    assertThat(shard.read(1, "GET k")).isEqualTo(Reply.NIL);
    assertThat(shard.events).contains("0 set k", "2 set k", "2 expire k");
    assertThat(shard.machine.keys()).isEqualTo(3);
    assertThat(shard.machine.stats().databases())
        .usingRecursiveFieldByFieldElementComparatorIgnoringFields("sizes")
        .containsExactly(
            new DatabaseSize(0, 1, 0, 0, null),
            new DatabaseSize(2, 2, 1, shard.nowMillis + 100_000, null));
  }

  @Test
  void fullHeapRefusesOnlyAMoveThatOpensADatabase() {
    shard.raised().run(0, "MSET {k}a v {k}b v");
    shard.run(2, "SET other v");
    shard.budget = new EntryBudget(0, 1 << 20, 1 << 20, 1 << 20);

    assertThat(shard.run(0, "MOVE {k}a 1")).contains("OOM");
    assertThat(shard.read(0, "EXISTS {k}a")).isEqualTo(Reply.ONE);
    shard.run(0, "MOVE {k}b 2");
    assertThat(shard.read(2, "EXISTS {k}b")).isEqualTo(Reply.ONE);
  }

  @Test
  void readsAndEmptiedDatabasesAddNoBytes() {
    long empty = shard.machine.bytes();
    byte[] before = shard.snapshot();
    shard.read(5, "GET k");
    assertThat(shard.snapshot()).isEqualTo(before);

    shard.run(5, "SET k v");
    assertThat(shard.machine.bytes()).isBetween(empty + 1, empty + 100);
    shard.run(5, "DEL k");
    assertThat(shard.machine.bytes()).isEqualTo(empty);
  }

  @Test
  void selectAppliesToLaterCommandsOfItsTransaction() {
    assertThat(shard.exec(1, "SET k a", "SELECT 2", "SET k b", "SELECT 16", "GET k"))
        .isEqualTo("[OK, OK, OK, -\"ERR DB index is out of range\", \"b\"]");
    assertThat(shard.run(1, "GET k")).isEqualTo("\"a\"");
  }

  @Test
  void selectEndsWithItsScript() {
    shard.exec(
        1,
        "EVAL \"redis.call('SELECT', 3) redis.call('SET', 'k', 'script') error('x')\" 0",
        "SET k after");

    assertThat(shard.run(1, "GET k")).isEqualTo("\"after\"");
    assertThat(
            PlainShard.shown(
                shard.read(
                    1, "EVAL_RO \"redis.call('SELECT', 3) return redis.call('GET', 'k')\" 0")))
        .isEqualTo("\"script\"");
  }

  @Test
  void scriptsSeeAStandaloneServer() {
    String noCluster = "EVAL \"#!lua flags=no-cluster\\nreturn 1\" 0";
    assertThat(shard.run(0, noCluster)).isEqualTo("1");
    assertThat(shard.runAtClusterPort(noCluster)).contains("'no-cluster' flag is set");
    assertThat(shard.run(0, "EVAL \"return redis.call('CLUSTER', 'KEYSLOT', 'k')\" 0"))
        .contains("cluster support disabled");
  }

  @Test
  void clusterPortKeepsItsReplies() {
    shard.run(0, "RPUSH k 1");
    assertThat(shard.runAtClusterPort("MOVE k 1"))
        .isEqualTo("-ERR MOVE is not allowed in cluster mode");
    assertThat(shard.runAtClusterPort("COPY k k DB 1")).isEqualTo("-ERR DB index is out of range");
    assertThat(shard.runAtClusterPort("SWAPDB 0 1")).contains("not supported");
    assertThat(shard.runAtClusterPort("SORT k BY w*")).contains("denied in Cluster mode");
    assertThat(shard.runAtClusterPort("EVAL \"return redis.call('SELECT', 1)\" 0"))
        .contains("not allowed in cluster mode");
  }

  @Test
  void flushdbEmptiesOneDatabaseAndFlushallAllAtBothPorts() {
    List.of(0, 1, 2).forEach(database -> shard.run(database, "SET k v"));
    shard.run(1, "FLUSHDB");
    shard.runAtClusterPort("FLUSHDB");
    assertThat(shard.machine.stats().databases())
        .extracting(DatabaseSize::database)
        .containsExactly(2);
    shard.runAtClusterPort("FLUSHALL");
    assertThat(shard.machine.stats().databases()).isEmpty();
  }

  @Test
  void watchSeesOnlyItsOwnDatabase() {
    shard.run(1, "SET k v");
    BatchItem.Watched watched = shard.watch(1, "k");
    shard.run(2, "SET k v");
    shard.run(2, "FLUSHDB");
    shard.run(0, "SWAPDB 2 3");
    shard.run(0, "SWAPDB 1 1");
    assertThat(shard.isUnchanged(watched)).isTrue();
    shard.run(1, "FLUSHDB");
    assertThat(shard.isUnchanged(watched)).isFalse();
  }

  @Test
  void swapdbInvalidatesWatchOnNamesakesWrittenByOneEntry() throws IOException {
    shard.exec(1, "SET k one", "SELECT 2", "SET k two");
    BatchItem.Watched watched = shard.watch(1, "k");
    shard.run(0, "SWAPDB 1 2");
    shard.restore(shard.snapshot());

    assertThat(shard.isUnchanged(watched)).isFalse();
    assertThat(shard.isUnchanged(shard.watch(1, "k"))).isTrue();
  }

  @Test
  void scriptGetsTheErrorsOfAStandaloneRedisForClusterCommands() {
    String script = "EVAL \"return redis.pcall('CLUSTER', ARGV[1])\" 0 ";

    assertThat(shard.run(0, script + "INFO")).endsWith("has cluster support disabled");
    assertThat(shard.run(0, script + "RESET")).endsWith("is not allowed from script");
  }

  @Test
  void blockedClientStaysWithItsDatabaseAcrossRestoreAndSwap() throws IOException {
    assertThat(shard.run(1, "BLPOP a b 0")).isEqualTo("blocked");
    shard.restore(shard.snapshot());
    shard.run(0, "RPUSH b zero");
    shard.run(2, "RPUSH b two");
    assertThat(shard.served).isEmpty();

    shard.run(0, "SWAPDB 1 2");
    assertThat(shard.served).containsExactly("[\"b\", \"two\"]");
    assertThat(shard.events).contains("1 lpop b");
  }

  @Test
  void moveServesAClientBlockedInTheDestination() {
    shard.run(3, "BLMOVE jobs active LEFT RIGHT 0");
    shard.run(0, "RPUSH jobs j");
    shard.run(0, "MOVE jobs 3");

    assertThat(shard.served).containsExactly("\"j\"");
    assertThat(shard.run(3, "LLEN active")).isEqualTo("1");
  }

  @Test
  void sweepRemovesKeysAndFieldsOfEveryDatabase() {
    shard.run(0, "SET k v PX 30");
    shard.run(9, "SET k v PX 20");
    shard.run(4, "HSETEX h PX 10 FIELDS 1 f v");
    shard.run(4, "MOVE h 5");
    shard.run(1, "SET k v");
    assertThat(shard.machine.firstExpiresAtMillis()).isEqualTo(shard.nowMillis + 10);

    shard.nowMillis += 30;
    assertThat(shard.machine.due(shard.nowMillis, 2))
        .extracting(DatabaseKey::database)
        .containsExactly(5, 9);
    shard.apply(new LogEntry.Sweep(shard.nowMillis, shard.machine.due(shard.nowMillis, 10)));

    assertThat(shard.events).contains("5 hexpired h", "9 expired k", "0 expired k");
    assertThat(shard.machine.stats().databases())
        .extracting(DatabaseSize::database)
        .containsExactly(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"allkeys-lru", "volatile-lru", "volatile-ttl"})
  void evictionPrefersTheOldestKeysOfAnyDatabase(String policy) {
    shard.apply(new LogEntry.Settle(0, 1, Map.of("maxmemory", "1", "maxmemory-policy", policy)));
    for (int database : List.of(7, 0, 12)) {
      for (int i = 0; i < 400; i++) {
        shard.run(database, "SET key" + i + " v EX 1000");
      }
      shard.nowMillis += 10_000;
    }

    List<BatchItem.Watched> victims = shard.machine.evictionCandidates(2000, shard.nowMillis);
    shard.apply(new LogEntry.Evict(shard.nowMillis, victims));

    assertThat(victims).hasSizeGreaterThan(10);
    assertThat(shard.machine.stats().databases())
        .extracting(DatabaseSize::database, DatabaseSize::keys)
        .containsExactly(tuple(0, 400L), tuple(7, 400L - victims.size()), tuple(12, 400L));
  }

  @Test
  void runningSnapshotKeepsTheNumbersFromBeforeASwap() throws IOException {
    shard.run(1, "SETRANGE large 300000 one");
    shard.run(2, "SET small two");
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    shard.machine.beginSnapshot(snapshot::writeBytes);
    shard.machine.step(1);
    shard.machine.step(1);
    shard.run(0, "SWAPDB 1 2");
    shard.run(1, "SET small changed"); // between two fragments of the large key
    shard.finishScans();

    shard.restore(snapshot.toByteArray());
    assertThat(shard.exec(1, "DBSIZE", "STRLEN large", "SELECT 2", "DBSIZE", "GET small"))
        .isEqualTo("[1, 300003, OK, 1, \"two\"]");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 100_000})
  void digestDependsOnTheDatabaseOfAKey(int length) {
    PlainShard other = new PlainShard();
    shard.run(1, "SETRANGE k " + length + " v");
    other.run(2, "SETRANGE k " + length + " v");
    assertThat(shard.digest()).isNotEqualTo(other.digest());
  }

  @Test
  void snapshotWithDatabasesHasGoldenBytes() throws IOException {
    shard.exec(0, "SET a 0", "SELECT 2", "SET a 2", "SET b 2", "DEL b", "SWAPDB 2 15");
    shard.run(1, "BLPOP q 0");
    String golden =
        "464c4f54494c4c41000000010000009ea13a05c6010802100c1880897a2212090100000000000000"
            + "1102000000000000002a0510ff7f1801320708e4191005180f4803521e08061a046c697374280132"
            + "01713a05424c504f503a01713a0130420208018a0135080412286162616261626162616261626162"
            + "6162616261626162616261626162616261626162616261626162180120022a010230069201040802"
            + "1005920104080f10059a010608061804200200000018b197ab70028779010161000a010130050f02"
            + "8779010161000a010132000000034c342310030202";

    assertThat(HexFormat.of().formatHex(shard.snapshot())).isEqualTo(golden);
    shard.restore(HexFormat.of().parseHex(golden));
    assertThat(shard.run(15, "GET a")).isEqualTo("\"2\"");
  }

  @Test
  void sortPatternsRequireReadingEveryKey() {
    shard.exec(1, "RPUSH app:ids 1", "SET secret:1 s");
    shard.caller = Permissions.parse("app\n~app:* +@all\n~* +get");
    assertThat(shard.run(1, "SORT app:ids GET secret:*"))
        .isEqualTo("-ERR GET option of SORT denied due to insufficient ACL permissions.");
    assertThat(PlainShard.shown(shard.read(1, "SORT_RO app:ids BY secret:*")))
        .contains("BY option of SORT denied due");
    assertThat(shard.run(1, "EVAL \"return redis.call('SORT', 'app:ids', 'GET', 'secret:*')\" 0"))
        .contains("insufficient ACL");
    assertThat(shard.run(1, "SORT app:ids BY nosort")).isEqualTo("[\"1\"]");

    shard.caller = Permissions.parse("app\n~app:* %R~* +@all");
    assertThat(shard.run(1, "SORT app:ids GET secret:*")).isEqualTo("[\"s\"]");
  }

  @Test
  void importIntoAnotherDatabaseWaitsForLevelThree() {
    BareMachine levelTwo = new BareMachine(new CommandTable(CommandGroups.ALL), 2);
    List<byte[][]> commands = List.of(Lines.argv("SELECT 1"), Lines.argv("SET k v"));
    assertThat(levelTwo.transaction(commands)).isInstanceOf(Reply.Elsewhere.class);
    assertThat(levelTwo.machine().keys()).isZero();

    shard.batch(new BatchItem.Transaction(List.of(), commands));
    assertThat(shard.events).containsExactly("1 set k");
  }
}
