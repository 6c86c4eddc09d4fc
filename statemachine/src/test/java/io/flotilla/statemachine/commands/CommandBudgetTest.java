package io.flotilla.statemachine.commands;

import static io.flotilla.statemachine.apply.BudgetedShard.PLENTY;
import static io.flotilla.statemachine.apply.BudgetedShard.argv;
import static io.flotilla.statemachine.apply.BudgetedShard.tokens;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.rdb.CompressedPayloads;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Tests what string, key, list, set and hash commands charge to a log entry's budget. */
class CommandBudgetTest {
  private static final int LIMIT = 10_000;
  private static final EntryBudget LITTLE_GROWTH = new EntryBudget(PLENTY, LIMIT, PLENTY, PLENTY);
  private static final EntryBudget SMALL_REPLIES = new EntryBudget(PLENTY, PLENTY, LIMIT, PLENTY);
  private static final String LONG = "x".repeat(2 * LIMIT);
  private static final String PADDING = "p".repeat(100);

  private static final byte[] AT_LEVEL_2 = filled(2).snapshot();
  private static final byte[] AT_LEVEL_3 = filled(FeatureLevel.ENTRY_BUDGET).snapshot();

  private static BudgetedShard filled(int level) {
    BudgetedShard shard = BudgetedShard.atLevel(level);
    Stream.of(
            "SET string " + LONG,
            "SET short " + "ab".repeat(500),
            "SETRANGE bitmap 32767 x",
            "RPUSH list " + tokens(2000, i -> PADDING + i),
            "RPUSH same " + tokens(2000, i -> "7"),
            "RPUSH longs " + LONG + " " + LONG,
            "SADD set " + tokens(2000, i -> PADDING + i),
            "SADD other " + tokens(1000, i -> PADDING + i),
            "SADD single " + LONG,
            "HSET hash " + tokens(2000, i -> PADDING + i + " " + PADDING),
            "HSET record field " + LONG,
            "PFADD dense " + tokens(5000, i -> "e" + i),
            "PFADD sparse a b c",
            "MSET " + tokens(300, i -> "{k}" + i + " v"))
        .forEach(line -> assertThat(shard.run(line)).isNotInstanceOf(Reply.Error.class));
    return shard;
  }

  @TestFactory
  Stream<DynamicTest> excessiveGrowthIsRejectedWithoutEffect() {
    return each(
        line -> assertRejected(LITTLE_GROWTH, argv(line), "may store 10000 bytes"),
        "SETRANGE new 20000 x",
        "SETRANGE string 0 x",
        "APPEND string x",
        "APPEND bitmap x",
        "SETBIT new 160000 1",
        "SETBIT string 0 1",
        "BITFIELD new SET u8 0 1 SET u8 160000 1",
        "BITOP NOT new bitmap",
        "BITOP OR short bitmap string",
        "COPY string new",
        "COPY list new",
        "COPY hash short REPLACE",
        "SUNIONSTORE new set other",
        "SINTERSTORE short set other",
        "SDIFFSTORE new set other",
        "SORT list ALPHA STORE new",
        "SORT set BY nosort STORE new",
        "PFMERGE sparse dense",
        "PFDEBUG TODENSE sparse",
        "HEXPIRE hash 100 FIELDS 200 " + tokens(200, i -> PADDING + i));
  }

  @TestFactory
  Stream<DynamicTest> oversizedReplyIsRejectedWithoutEffect() {
    return each(
        line -> assertRejected(SMALL_REPLIES, argv(line), "may take 10000 bytes"),
        "GETRANGE string 1 -1",
        "MGET bitmap bitmap",
        "LCS short short",
        "LCS missing string",
        "KEYS *",
        "SCAN 0 COUNT 1000",
        "CLUSTER GETKEYSINSLOT 7629 1000",
        "DUMP string",
        "DUMP list",
        "SORT list ALPHA LIMIT 0 1",
        "SORT_RO longs BY nosort",
        "LRANGE list 0 -1",
        "LRANGE longs 0 1",
        "LPOP longs 2",
        "RPOP list 1000",
        "LMPOP 1 list LEFT COUNT 100",
        "BLMPOP 0 1 list RIGHT COUNT 100",
        "LPOS same 7 COUNT 0",
        "SMEMBERS set",
        "SSCAN set 0 COUNT 1000",
        "SPOP set 100",
        "SPOP set 5000",
        "SRANDMEMBER set 100",
        "SRANDMEMBER set 5000",
        "SRANDMEMBER set -1000000",
        "SUNION set other",
        "SINTER set other",
        "SDIFF set other",
        "HMGET record field field",
        "HGETALL hash",
        "HKEYS hash",
        "HVALS hash",
        "HSCAN hash 0 COUNT 1000",
        "HRANDFIELD hash 5000",
        "HRANDFIELD record -2 WITHVALUES",
        "PFDEBUG GETREG sparse");
  }

  @TestFactory
  Stream<DynamicTest> singleValueCanBeReadOrRemovedOnFullNode() {
    return each(
        line ->
            assertThat(
                    BudgetedShard.restoredFrom(AT_LEVEL_3)
                        .run(new EntryBudget(0, 0, 1000, 0), argv(line)))
                .isNotInstanceOfAny(Reply.Error.class, Reply.Nil.class, Reply.Deferred.class),
        "GET string",
        "GET bitmap",
        "GETDEL bitmap",
        "MGET string string",
        "HGET record field",
        "HKEYS record",
        "HRANDFIELD record -3",
        "LINDEX longs 0",
        "LPOP longs",
        "RPOP longs 1",
        "SPOP single",
        "SPOP single 5",
        "LTRIM list 0 0",
        "DEL list set hash",
        "FLUSHALL");
  }

  @Test
  void compressedPayloadIsReservedBeforeExpansion() {
    byte[][] restore = argv("RESTORE new 0 payload");
    restore[3] = CompressedPayloads.string(100);
    assertRejected(LITTLE_GROWTH, restore, "may store 10000 bytes");
  }

  @Test
  void bitopWithManyRepeatedKeysIsRejectedUpFront() {
    BudgetedShard shard = BudgetedShard.restoredFrom(AT_LEVEL_3);
    shard.run("SETRANGE wide 1000000 x");
    assertThat(shard.run("BITOP XOR new " + tokens(20_000, i -> "wide")))
        .isInstanceOfSatisfying(
            Reply.Error.class, error -> assertThat(error.text()).contains("command-max-steps"));
    assertThat(shard.run("EXISTS new")).isEqualTo(Reply.ZERO);
  }

  @TestFactory
  Stream<DynamicTest> commandTouchingLittleDataIsCheap() {
    return each(
        line ->
            assertThat(BudgetedShard.restoredFrom(AT_LEVEL_3).takesMoreThan(400, line)).isFalse(),
        "LREM same 1 7",
        "LREM same -1 7",
        "LPOS same 7",
        "LINSERT same BEFORE 7 8",
        "LINDEX same 1",
        "LSET same -1 8",
        "LTRIM same 1 -1",
        "BITPOS bitmap 0",
        "BITCOUNT bitmap 0 10",
        "SETBIT bitmap 1 1",
        "GET string",
        "SPOP set",
        "SSCAN set 0",
        "PFCOUNT sparse",
        "DEL list set hash");
  }

  @TestFactory
  Stream<DynamicTest> commandScanningMuchDataIsCharged() {
    return each(
        line ->
            assertThat(BudgetedShard.restoredFrom(AT_LEVEL_3).takesMoreThan(900, line)).isTrue(),
        "LREM same 1 8",
        "LPOS same 8",
        "LINSERT same BEFORE 8 8",
        "LMOVE longs longs LEFT RIGHT",
        "BITPOS bitmap 1",
        "BITCOUNT bitmap",
        "KEYS nothing",
        "SCAN 0 MATCH nothing COUNT 1000",
        "SSCAN single 0 MATCH *xxxxxxxxxxxxxxxxy",
        "HSCAN hash 0 MATCH nothing COUNT 1000",
        "SINTERCARD 2 set other",
        "SDIFF other set",
        "SORT same LIMIT 0 0",
        "LCS short short LEN",
        "INCRBYFLOAT new 1e-4000",
        "PFCOUNT dense",
        "PFSELFTEST",
        "FLUSHALL");
  }

  @Test
  void repeatedKeysAndManySmallSetsHaveLinearCost() {
    BudgetedShard shard = BudgetedShard.restoredFrom(AT_LEVEL_3);
    for (int i = 0; i < 1000; i++) {
      shard.run("SADD small" + i + " " + PADDING + 2 * i);
    }
    String difference = "SDIFFSTORE new set " + tokens(1000, i -> "small" + i);
    for (String line :
        List.of(
            "SUNION " + tokens(1000, i -> "set"),
            "SINTER " + tokens(1000, i -> "set"),
            "PFCOUNT " + tokens(1000, i -> "dense"),
            difference)) {
      assertThat(shard.takesMoreThan(500_000, line)).as(line.substring(0, 10)).isFalse();
    }
    assertThat(shard.run("SCARD new")).isEqualTo(Reply.integer(1000));
    assertThat(shard.run("SINTERCARD 2 new small7")).isEqualTo(Reply.ZERO);
    assertThat(shard.takesMoreThan(2000, "SINTERCARD 2 set other LIMIT 1")).isFalse();
  }

  @Test
  void repliesShareModifiedStringUntilNextWrite() {
    BudgetedShard shard = filled(FeatureLevel.ENTRY_BUDGET);
    shard.run("APPEND bitmap y");
    byte[] first = ((Reply.Bulk) shard.run("GET bitmap")).bytes();
    assertThat(((Reply.Bulk) shard.run("GET bitmap")).bytes()).isSameAs(first).hasSize(32_769);
    shard.run("SETRANGE bitmap 0 z");
    assertThat(first[0]).isZero();
    assertThat(shard.run("GETRANGE bitmap 0 0"))
        .isInstanceOfSatisfying(
            Reply.Bulk.class, bulk -> assertThat(Ascii.text(bulk.bytes())).isEqualTo("z"));
  }

  @Test
  void readIsChargedForHiddenExpiredFields() {
    BudgetedShard shard = BudgetedShard.restoredFrom(AT_LEVEL_3);
    shard.run("HEXPIRE hash 1 FIELDS 1000 " + tokens(1000, i -> PADDING + i));
    long later = shard.machine.replicatedTimeMillis() + 2000;
    shard.machine.apply(1, shard.machine.appliedIndex() + 1, new LogEntry.Advance(later));
    byte[][] hlen = argv("HLEN hash");
    Command command = Objects.requireNonNull(new CommandTable(CommandGroups.ALL).find(hlen));
    UnloggedRead read = new UnloggedRead();
    assertThat(shard.machine.read(read, command, hlen, later, 1)).isEqualTo(Reply.integer(1000));
    assertThat(read.steps()).isGreaterThan(10_000);
  }

  @Test
  void repeatedDrawsShareOneElement() {
    Reply.Array drawn =
        (Reply.Array) BudgetedShard.restoredFrom(AT_LEVEL_3).run("SRANDMEMBER single -100");
    assertThat(drawn.elements()).hasSize(100);
    assertThat(drawn.elements().getLast()).isSameAs(drawn.elements().getFirst());
  }

  @TestFactory
  Stream<DynamicTest> restoredFollowerChargesSameAsLeader() {
    BudgetedShard leader = filled(FeatureLevel.ENTRY_BUDGET);
    for (int i = 0; i < 2000; i += 3) { // creates a leaf layout that a snapshot does not reproduce
      leader.run("LREM list 1 " + PADDING + i);
      leader.run("SREM set " + PADDING + i);
      leader.run("HDEL hash " + PADDING + i);
    }
    BudgetedShard follower = BudgetedShard.restoredFrom(leader.snapshot());
    follower.machine.repliesNeeded(false);
    return each(
        line -> assertThat(follower.charges(line)).isEqualTo(leader.charges(line)),
        "GET bitmap",
        "GETRANGE bitmap 5 5000",
        "MGET string bitmap missing {k}1",
        "LRANGE list 333 777",
        "LINDEX list 555",
        "LPOS same 7 COUNT 50",
        "SMEMBERS set",
        "SSCAN set 0 COUNT 300",
        "SINTER set other",
        "SRANDMEMBER single -50",
        "HGETALL hash",
        "HVALS hash",
        "HMGET record field missing",
        "SORT_RO list ALPHA LIMIT 5 5",
        "DUMP list",
        "KEYS *1*");
  }

  private static void assertRejected(EntryBudget budget, byte[][] argv, String limit) {
    BudgetedShard shard = BudgetedShard.restoredFrom(AT_LEVEL_3);
    assertThat(shard.run(budget, argv))
        .isInstanceOfSatisfying(
            Reply.Error.class, error -> assertThat(error.text()).startsWith("OOM").contains(limit));
    assertThat(shard.events).isEmpty();
    BudgetedShard untouched = BudgetedShard.restoredFrom(AT_LEVEL_3);
    untouched.run("DBSIZE");
    assertThat(Arrays.mismatch(shard.snapshot(), untouched.snapshot())).isEqualTo(-1);
    assertThat(BudgetedShard.restoredFrom(AT_LEVEL_2).run(budget, argv))
        .as("at level 2")
        .isNotInstanceOf(Reply.Error.class);
  }

  private static Stream<DynamicTest> each(Consumer<String> check, String... lines) {
    return Stream.of(lines)
        .map(line ->
            dynamicTest(line.substring(0, Math.min(40, line.length())), () -> check.accept(line)));
  }
}
