package io.flotilla.statemachine.simulation;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs every command of the module types on a {@link ReplicaTrio}, with restarts and small budgets.
 * A read that changes a value, or a cost that depends on a value's layout, makes replicas diverge.
 */
@Tag("slow")
final class ModuleTypesSimulationTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final BatchId BATCH = new BatchId(new NodeId("aa".repeat(20)), 1, 1);
  private static final Pattern VARIABLE = Pattern.compile("[#%~]");
  private static final int STEPS = 400;
  private static final int MAX_RUNS = 100;

  /** Templates: {@code #} is 0 or 1, {@code %} a number below 40, and {@code ~} a JSON value. */
  private static final List<String> TEMPLATES =
      """
      JSON.SET {k}j# $ {"a":[~,~],"o":{"x":~},"n":%,"s":"t","b":true}; JSON.SET {k}j# $.o.m% ~
      JSON.MSET {k}j0 $.o.m% ~ {k}j1 $.a[#] ~; JSON.MERGE {k}j# $.o {"m%":null,"m%":~}
      JSON.DEL {k}j# $.o.m%; JSON.FORGET {k}j# $..[%]; JSON.CLEAR {k}j# $.a[%]; JSON.TOGGLE {k}j# $..b
      JSON.NUMINCRBY {k}j# $..n %.5; JSON.NUMMULTBY {k}j# .n %; JSON.NUMPOWBY {k}j# $.n #
      JSON.STRAPPEND {k}j# $..s "%"; JSON.ARRAPPEND {k}j# $.a ~ ~; JSON.ARRINSERT {k}j# $.a # ~
      JSON.ARRPOP {k}j# $.a %; JSON.ARRTRIM {k}j# $.a # %; JSON.GET {k}j# $..[?(@.n>%)] $.o
      JSON.MGET {k}j0 {k}j1 $.a; JSON.TYPE {k}j# $.*; JSON.STRLEN {k}j# $..s; JSON.ARRLEN {k}j# $..*
      JSON.ARRINDEX {k}j# $.a ~; JSON.OBJKEYS {k}j# $.o; JSON.OBJLEN {k}j#; JSON.RESP {k}j#
      JSON.DEBUG MEMORY {k}j#; JSON.DEBUG HELP; COPY {k}j# {k}j# REPLACE; DUMP {k}j#
      BF.RESERVE {k}b# 0.01 3; BF.ADD {k}b# %; BF.MADD {k}b# % %; BF.INSERT {k}b# CAPACITY 2 ITEMS % %
      BF.EXISTS {k}b# %; BF.MEXISTS {k}b# % %; BF.CARD {k}b#; BF.INFO {k}b#; BF.SCANDUMP {k}b# #
      BF.LOADCHUNK {k}b# 9 abcdefgh; COPY {k}b# {k}b# REPLACE
      CF.RESERVE {k}c# 4; CF.ADD {k}c# %; CF.ADDNX {k}c# %; CF.INSERT {k}c# CAPACITY 4 ITEMS % % %
      CF.INSERTNX {k}c# ITEMS %; CF.EXISTS {k}c# %; CF.MEXISTS {k}c# % %; CF.COUNT {k}c# %
      CF.DEL {k}c# %; CF.COMPACT {k}c#; CF.INFO {k}c#; CF.SCANDUMP {k}c# #; CF.LOADCHUNK {k}c# 5 abcd
      CMS.INITBYDIM {k}m# 20 2; CMS.INITBYPROB {k}m# 0.1 0.25; CMS.INCRBY {k}m# % 1% % 1
      CMS.QUERY {k}m# %; CMS.MERGE {k}m# 2 {k}m0 {k}m1 WEIGHTS 1 #; CMS.INFO {k}m#
      TOPK.RESERVE {k}t# 3 4 2 0.9; TOPK.ADD {k}t# % % %; TOPK.INCRBY {k}t# % 1%; TOPK.QUERY {k}t# %
      TOPK.COUNT {k}t# %; TOPK.LIST {k}t# WITHCOUNT; TOPK.INFO {k}t#; COPY {k}t# {k}t# REPLACE
      TDIGEST.CREATE {k}d# COMPRESSION 2; TDIGEST.ADD {k}d# % %.5 -% % % % % %; TDIGEST.RESET {k}d#
      TDIGEST.MERGE {k}d# 2 {k}d0 {k}d1; TDIGEST.MIN {k}d#; TDIGEST.MAX {k}d#; TDIGEST.INFO {k}d#
      TDIGEST.QUANTILE {k}d# 0.%; TDIGEST.CDF {k}d# %; TDIGEST.RANK {k}d# %; TDIGEST.REVRANK {k}d# %
      TDIGEST.BYRANK {k}d# %; TDIGEST.BYREVRANK {k}d# %; TDIGEST.TRIMMED_MEAN {k}d# 0.1 0.9; DUMP {k}d#
      """
          .lines()
          .flatMap(line -> Arrays.stream(line.split("; ", -1)))
          .toList();

  private static List<Command> moduleCommands() {
    return TABLE.all().stream()
        .filter(command -> command.fullName().contains(".") && command.subcommands().isEmpty())
        .toList();
  }

  @Test
  void replicasAgreeAfterEveryCommand() {
    List<String> expected = moduleCommands().stream().map(Command::fullName).toList();
    Set<String> succeeded = new TreeSet<>();
    int runs = TestScale.of(20);
    for (int run = 0; run < runs || (run < MAX_RUNS && !succeeded.containsAll(expected)); run++) {
      long seed = TestSeed.get() + run;
      try {
        run(new Random(seed), succeeded);
      } catch (IOException | RuntimeException | AssertionError e) {
        throw new AssertionError("-Dtests.seed=" + seed + ": " + e, e);
      }
    }
    assertThat(succeeded).containsAll(expected);
  }

  @Test
  void noCommandExistsAtLevel3() {
    assertThat(moduleCommands())
        .isNotEmpty()
        .noneMatch(command -> command.isAvailableAt(FeatureLevel.REDIS_8));
  }

  private static void run(Random random, Set<String> succeeded) throws IOException {
    ReplicaTrio shard = new ReplicaTrio(TABLE);
    new RandomHistory(TABLE, random).initialEntries().forEach(shard::commit);
    for (int step = 0; step < STEPS; step++) {
      byte[][] argv = command(random);
      Command command = requireNonNull(TABLE.find(argv));
      if (command.body() instanceof Command.Body.Read) {
        shard.leader().read(command, argv, 0, random.nextLong()); // only the leader runs this one
      }
      // A transaction logs reads too, so that their replies and costs are compared.
      BatchItem item = new BatchItem.Transaction(List.of(), List.<byte[][]>of(argv));
      Reply reply =
          shard
              .commit(new LogEntry.Batch(BATCH, 0, List.of(item), budget(random)))
              .replies()
              .getFirst();
      if (reply instanceof Reply.Array replies
          && !(replies.elements().getFirst() instanceof Reply.Error)) {
        succeeded.add(command.fullName());
      }
      if (random.nextInt(8) == 0) {
        shard.takeSnapshot();
      }
      if (random.nextInt(8) == 0) {
        shard.restart();
      }
    }
  }

  private static EntryBudget budget(Random random) {
    return random.nextInt(4) > 0
        ? EntryBudget.UNLIMITED
        : new EntryBudget(
            random.nextInt(40_000),
            random.nextInt(20_000),
            random.nextInt(20_000),
            random.nextInt(4000));
  }

  static byte[][] command(Random random) {
    String line =
        VARIABLE
            .matcher(TEMPLATES.get(random.nextInt(TEMPLATES.size())))
            .replaceAll(variable ->
                switch (variable.group()) {
                  case "#" -> "" + random.nextInt(2);
                  case "%" -> "" + random.nextInt(40);
                  default -> jsonValue(random);
                });
    return Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
  }

  /** Some values are large enough to change the representation of their document. */
  private static String jsonValue(Random random) {
    return switch (random.nextInt(4)) {
      case 0 -> "" + random.nextInt(3);
      case 1 -> "\"" + "s".repeat(random.nextInt(6000)) + "\"";
      default ->
          "[" + "{\"n\":7,\"s\":\"text\",\"b\":false},".repeat(random.nextInt(300)) + "null]";
    };
  }
}
