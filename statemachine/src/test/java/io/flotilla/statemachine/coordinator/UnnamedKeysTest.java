package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Requests that list or flush a database, or sort by patterns. */
final class UnnamedKeysTest extends ClusterScenarios {
  private static final String CALL = "EVAL \"return redis.call(unpack(ARGV))\" 0 ";

  private String route(String... lines) {
    return shown(cluster.route(lines.length == 1 ? single(lines[0]) : transaction(lines)));
  }

  private String eval(String source) {
    return route("EVAL \"" + source + "\" 0");
  }

  private void fill(int keys) {
    cluster.smallMemoryBytes = 16 << 20;
    eval("for i = 1, " + keys + " do redis.call('SET', 'p' .. i, -i) end");
    cluster.sent.clear();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void listingsSeeEarlierWrites(int database) {
    String select = "SELECT " + database;
    exec(select, "MSET a 1 b 2 c 3");
    assertThat(exec(select, "DEL a b", "INCR c", "DBSIZE", "KEYS *", "SCAN 0", "RANDOMKEY"))
        .isEqualTo("OK 2 4 1 c 0 c c");
    assertThat(exec(select, "SET b 1", "FLUSHDB", "RANDOMKEY", "GET c", "INCR b", "SCAN 0"))
        .isEqualTo("OK OK OK nil nil 1 0 b");
    assertThat(exec(select, "DEL b", "SADD b x", "SCAN 0 TYPE set", "SCAN x", "DBSIZE"))
        .isEqualTo("OK 1 1 0 b -ERR invalid cursor 1");
  }

  @Test
  void thePagesOfAScanLoopGrow() {
    fill(7000);
    String[] result =
        eval("local pages, keys, most, r = 0, 0, 0, {0} repeat r = redis.call('SCAN', r[1], 'MATCH', 'p*') pages = pages + 1 keys = keys + #r[2] most = math.max(most, #r[2]) until r[1] == '0' return {pages, keys, most}")
            .split(" ", -1);
    assertThat(Integer.parseInt(result[0])).isLessThan(15);
    assertThat(result[1]).isEqualTo("7000");
    assertThat(Integer.parseInt(result[2])).isBetween(1000, 2100);
  }

  private SimulatedShard ownerOfDatabase(int database) {
    return cluster.shard(cluster.owner(Databases.anchorSlot(database)));
  }

  @Test
  void aLockedDatabaseDoesNotStopExpiryOrEvictionInOthers() {
    Map<String, String> settings =
        Map.of("maxmemory", "1000000000", "maxmemory-policy", "allkeys-lru");
    cluster.members.forEach(each -> each.apply(new LogEntry.Settle(0, 9, settings)));
    exec("SET a 1 PX 50", "SET b 1 PX 50", "SET c 1 PX 50", "SELECT 2", "SET k 1 PX 60");
    hold(CALL + "DBSIZE");
    SimulatedShard owner = ownerOfDatabase(2);
    assertThat(owner.leader.transactions().hasOpen()).isTrue();
    assertThat(owner.leader.due(owner.nowMillis + 1000, 1))
        .extracting(DatabaseKey::database)
        .containsExactly(2);
    assertThat(owner.leader.evictionCandidates(1000, owner.nowMillis))
        .extracting(BatchItem.Watched::database)
        .containsExactly(2);
  }

  @Test
  void sortDoesNotFetchItsDestination() {
    exec("RPUSH b 1", "SET w1 x", "RPUSH a y z");
    cluster.sent.clear();
    route("SORT b GET w* STORE a");
    List<TransactionStep.Kind> withSmallValue = List.copyOf(cluster.sent);
    cluster.ownerOf("a").run("RPUSH a " + "y".repeat(2 << 20));
    cluster.sent.clear();
    assertThat(route("SORT b GET w* STORE a")).isEqualTo("1");
    assertThat(cluster.sent).isEqualTo(withSmallValue);
    assertThat(route("LRANGE a 0 -1")).isEqualTo("x");
  }

  @Test
  void aTransactionFindsTheShardOfANumberedDatabase() {
    assertThat(route("SET b 1", "SELECT 1", "DBSIZE")).isEqualTo("OK OK 0");
  }

  @Test
  void aListingInATransactionWaitsForTheLocksOfItsDatabase() {
    SimulatedShard owner = cluster.shard(cluster.owner(Databases.anchorSlot(1)));
    SimulatedClient holder =
        cluster.start(
            CoordinatedRequest.Kind.ORDINARY,
            List.of(),
            transaction("MSET a 1 b 1 c 1", "SELECT 1", "SET job 1"));
    deliverUntilDecision(holder);
    assertThat(owner.run(1, transaction("KEYS *"))).isEqualTo(Reply.DEFERRED);
    cluster.deliverAll();
    assertThat(shown(owner.run(1, transaction("KEYS *")))).isEqualTo("job");
  }

  @Test
  void listingsOmitKeysThatHaveExpiredAtTheTransactionsTime() {
    exec("SET a 1 PX 50", "SET b 1");
    cluster.ownerOf("c").nowMillis += 100;
    assertThat(route("KEYS *", "GET a")).isEqualTo("b nil");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "for _, k in ipairs(redis.call('KEYS', 'p*')) do n = n + redis.call('DEL', k) end",
        "local r = {0} repeat r = redis.call('SCAN', r[1]) for _, k in ipairs(r[2]) do n = n + redis.call('DEL', k) end until r[1] == '0'",
        "redis.call('INCR', 'p1') redis.call('FLUSHALL') for i = 1, 1000 do n = n + redis.call('INCR', 'p' .. i) redis.call('DEL', 'p' .. i) end"
      })
  void clearingTakesAFewEntries(String loop) {
    fill(1000);
    assertThat(eval("local n = 0 " + loop + " return n")).isEqualTo("1000");
    assertThat(Collections.frequency(cluster.sent, TransactionStep.Kind.LOCK)).isLessThan(8);
    assertThat(cluster.sent).hasSizeLessThan(120);
    assertThat(route(CALL + "DBSIZE")).isEqualTo("0");
  }

  @Test
  void scanReturnsOldAndNewKeysOnce() {
    fill(100);
    String keys =
        eval(
            "for i = 51, 200 do redis.call('SET', 'p' .. i, 1) end local all, r = {}, {0} repeat r = redis.call('SCAN', r[1], 'COUNT', 7) for _, k in ipairs(r[2]) do all[#all + 1] = k end until r[1] == '0' return all");
    assertThat(keys.split(" ", -1)).hasSize(200).doesNotHaveDuplicates();
  }

  @Test
  void aScanStepHasTheUsualCursorAndLocksOnlyItsShard() {
    fill(100);
    SimulatedClient client = hold(CALL + "SCAN 0");
    assertThat(cluster.members).filteredOn(each -> each.leader.transactions().hasOpen()).hasSize(1);
    cluster.deliverAll();
    assertThat(shown(client.reply())).isEqualTo(shown(cluster.ownerOf("b").read("SCAN 0")));
  }

  @Test
  void randomkeyFindsTheLastKey() {
    fill(600);
    assertThat(
            eval(
                "for i = 2, 600 do redis.call('DEL', 'p' .. i) end return redis.call('RANDOMKEY')"))
        .isEqualTo("p1");
  }

  @Test
  void aScriptReachesAnotherShardAfterAFlush() {
    assertThat(
            eval(
                "redis.call('SELECT', 2) redis.call('FLUSHDB') redis.call('SELECT', 0) return redis.call('INCR', 'a')"))
        .isEqualTo("1");
    assertThat(route("SELECT 2", "FLUSHDB", "SELECT 0", CALL + "INCR a")).isEqualTo("OK OK OK 2");
  }

  @Test
  void swapdbWorksOnlyInAScriptThatStaysOnItsShard() {
    String swap = " redis.call('SWAPDB', 2, 4) ";
    assertThat(eval("redis.call('SELECT', 2) redis.call('FLUSHDB')" + swap + "return 1"))
        .isEqualTo("1");
    assertThat(eval(swap + "redis.call('INCR', 'a')")).startsWith("-CROSSSLOT SWAPDB");
    assertThat(eval("redis.call('INCR', 'a')" + swap)).startsWith("-CROSSSLOT SWAPDB");
    assertThat(route("GET a")).isEqualTo("nil");
  }

  @Test
  void aLateFlushDoesNotRemoveKeysThatHaveMovedInSince() {
    SimulatedShard late = cluster.ownerOf("c");
    cluster.start(CoordinatedRequest.Kind.ORDINARY, List.of(), transaction("FLUSHDB", "SET b 1"));
    cluster.deliverUnless(message -> message.kind() == TransactionStep.Kind.COMMIT);
    assertThat(cluster.beginMove("b", late).getAsBoolean()).isTrue();
    cluster.deliverAll();
    assertThat(route("GET b")).isEqualTo("1");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SORT ids BY w*",
        "SORT_RO ids BY h*->f ALPHA DESC LIMIT 1 2 GET # GET w* GET h*",
        "SORT ids BY h*->f",
        "SORT ids GET constant",
        "SORT ids DESC LIMIT 1 -1 GET h*->f STORE out",
        "SORT ids BY nosort DESC GET w* STORE out",
        "SORT none BY w* STORE out",
        "SORT w1 BY w*",
        "SORT_RO ids BY w* STORE out"
      })
  void sortRepliesAsOnOneShard(String sort) {
    SimulatedShard reference = SimulatedShard.standalone();
    for (BatchItem item :
        List.of(
            transaction(
                "SADD ids 1 2 3 10", "MSET w1 9 w2 3 w10 5 out x", "HSET h1 f z", "HSET h3 f y"),
            single(sort),
            transaction("DUMP out", "SET w3 7", sort),
            single(CALL + sort),
            single("DUMP out"))) {
      assertThat(shown(cluster.route(item))).isEqualTo(shown(reference.run(0, item)));
    }
  }

  @Test
  void sortPatternsRequireReadingEveryKey() {
    exec("RPUSH ids 1", "SET secret1 s");
    Permissions limited = Permissions.parse("app\n~ids +@all");
    for (String prefix : List.of("", CALL)) {
      byte[][] argv = ((BatchItem.Single) single(prefix + "SORT ids GET secret*")).argv();
      assertThat(shown(cluster.run(new BatchItem.Single(argv, false, limited))))
          .contains("GET option of SORT denied due to insufficient ACL");
    }
  }

  @ParameterizedTest
  @CsvSource({"DBSIZE, 4", "FLUSHDB, 2", "FLUSHALL, 1"})
  void aBackupCompletesTheWritesAroundACommandOnADatabase(String command, int keys)
      throws Exception {
    exec("MSET a 1 c 1");
    SimulatedArchive archive = new SimulatedArchive(cluster);
    cluster.start(
        CoordinatedRequest.Kind.ORDINARY,
        List.of(),
        transaction("GET b", "COPY c c DB 1", command, "INCR d"));
    cluster.deliverUnless(message -> message.kind() == TransactionStep.Kind.COMMIT);
    SortedMap<ShardId, Long> ends = new TreeMap<>();
    cluster.members.forEach(each -> ends.put(each.id, each.leader.appliedIndex()));
    assertThat(archive.recover(ends).values()).hasSize(keys);
  }

  @Test
  void sortTakesAFewRoundsAndNoEntries() {
    fill(500);
    eval("for i = 1, 500 do redis.call('RPUSH', 'b', i) end");
    assertThat(route("SORT b BY {b}* LIMIT 0 1")).isEqualTo("1");
    assertThat(cluster.sent).isEmpty();
    assertThat(route("SORT b BY p* LIMIT 0 2 GET p*")).isEqualTo("-500 -499");
    assertThat(cluster.sent).containsOnly(TransactionStep.Kind.EVALUATE).hasSizeLessThan(11);
  }
}
