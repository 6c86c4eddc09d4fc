package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.fuzz.Step.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Random;

/**
 * Generates test cases from a seed. The same seed and command groups give the same steps,
 * regardless of any reply.
 *
 * <p>Most commands come from one or two groups, so that values outgrow their encoding limits; some
 * come from any group. One command in fourteen is mutated: an argument is dropped, duplicated,
 * moved or replaced with a probably invalid one.
 */
final class Generator {
  private static final int MUTATE_ONE_IN = 14;
  private static final int MIN_STEPS = 200;
  private static final int MAX_STEPS = 3000;
  private static final int FULL_COMPARISON_INTERVAL = 700;

  /** Option keywords that mutations insert at arbitrary positions. */
  private static final String[] KEYWORDS = {
    "LIMIT",
    "COUNT",
    "WITHSCORES",
    "NX",
    "XX",
    "GT",
    "LT",
    "CH",
    "GET",
    "KEEPTTL",
    "EX",
    "REV",
    "BYLEX",
    "BYSCORE",
    "ALPHA",
    "DESC",
    "STORE",
    "REPLACE",
    "ANY",
    "WITHDIST",
    "MAXLEN",
    "~",
    "=",
    "JUSTID",
    "FORCE",
    "NOMKSTREAM",
    "RANK",
    "AGGREGATE",
    "WEIGHTS",
    "LEFT",
    "BIT"
  };

  private final Grammar grammar;
  private final List<String> commandGroups;
  private final CommandFilter filter;

  Generator(Grammar grammar, Collection<String> commandGroups, CommandFilter filter) {
    this.grammar = grammar;
    this.commandGroups = List.copyOf(commandGroups);
    this.filter = filter;
    grammar.forms(commandGroups); // fail fast on an unknown command group
  }

  /** A test case. */
  record Case(long seed, CaseConfig config, List<Step> steps) {}

  /** Generates the test case for a seed. */
  Case of(long seed) {
    Random random = new Random(seed * 0x9e3779b97f4a7c15L);
    CaseConfig config = CaseConfig.random(random);
    ArgumentGenerator values = new ArgumentGenerator(random);
    CommandSource source = source(random, values);
    int length = MIN_STEPS + random.nextInt(MAX_STEPS - MIN_STEPS);
    List<Step> steps = new ArrayList<>(length + 16);
    while (steps.size() < length) {
      switch (random.nextInt(1000)) {
        case 0, 1 -> steps.add(Step.RESTART);
        case 2, 3, 4, 5, 6 -> steps.add(dumpRestore(random, values));
        case 7, 8 -> {
          if (!config.comparesEvents()) {
            steps.add(new Step(Kind.SHORT_TTL, List.of(shortTtlCommand(random, values))));
          }
        }
        case 9, 10, 11, 12, 13, 14, 15, 16 -> {
          if (!config.comparesEvents()) {
            steps.add(new Step(Kind.RANDOM_REPLY, List.of(randomReplyCommand(random, values))));
          }
        }
        case 17, 18, 19, 20, 21, 22 ->
            steps.add(new Step(Kind.FULL_SCAN, List.of(scanCommand(random, values))));
        case 23, 24, 25, 26, 27, 28, 29, 30, 31, 32 -> steps.add(transaction(random, source));
        default -> source.lines().forEach(line -> steps.add(Step.command(line)));
      }
      if (steps.size() % FULL_COMPARISON_INTERVAL == 0) {
        steps.add(Step.COMPARE_KEYSPACES);
      }
    }
    steps.add(Step.COMPARE_KEYSPACES);
    return new Case(seed, config, steps);
  }

  /** Returns a source that prefers one or two randomly chosen command groups. */
  CommandSource source(Random random, ArgumentGenerator values) {
    List<Grammar.Form> allForms = grammar.forms(commandGroups);
    List<String> chosen = new ArrayList<>();
    for (int i = random.nextInt(2); i >= 0; i--) {
      chosen.add(commandGroups.get(random.nextInt(commandGroups.size())));
    }
    List<Grammar.Form> focusForms = grammar.forms(chosen);
    return new CommandSource(random, values, focusForms, allForms);
  }

  /** Generates commands. */
  final class CommandSource {
    private final Random random;
    private final ArgumentGenerator values;
    private final List<Grammar.Form> focusForms;
    private final List<Grammar.Form> allForms;

    CommandSource(
        Random random,
        ArgumentGenerator values,
        List<Grammar.Form> focusForms,
        List<Grammar.Form> allForms) {
      this.random = random;
      this.values = values;
      this.focusForms = focusForms;
      this.allForms = allForms;
    }

    /** Returns an accepted command, preceded by one that creates its consumer if it names one. */
    List<FuzzCommand> lines() {
      while (true) {
        FuzzCommand line = line(random.nextInt(MUTATE_ONE_IN) == 0);
        if (!filter.accepts(line)) {
          continue;
        }
        if (!filter.namesConsumer(line)) {
          return List.of(line);
        }
        FuzzCommand consumer = CommandFilter.consumer(line);
        if (consumer != null) {
          return List.of(consumer, line);
        }
      }
    }

    private FuzzCommand line(boolean mutated) {
      List<Grammar.Form> forms = random.nextInt(8) == 0 ? allForms : focusForms;
      List<String> argv =
          Grammar.arguments(forms.get(random.nextInt(forms.size())), random, values);
      if (random.nextInt(40) == 0) {
        argv.set(0, argv.getFirst().toLowerCase(Locale.ROOT));
      }
      if (mutated) {
        mutate(argv);
      }
      return FuzzCommand.of(argv.toArray(String[]::new));
    }

    private void mutate(List<String> argv) {
      for (int i = random.nextInt(3) == 0 ? 2 : 1; i > 0 && argv.size() > 1; i--) {
        int index = 1 + random.nextInt(argv.size() - 1);
        switch (random.nextInt(9)) {
          case 0 -> argv.remove(index);
          case 1 -> argv.add(index, argv.get(index));
          case 2 -> {
            int other = 1 + random.nextInt(argv.size() - 1);
            String moved = argv.get(index);
            argv.set(index, argv.get(other));
            argv.set(other, moved);
          }
          case 3 -> argv.add(KEYWORDS[random.nextInt(KEYWORDS.length)]);
          case 4 -> argv.add(index, KEYWORDS[random.nextInt(KEYWORDS.length)]);
          case 5 -> argv.add(values.invalidArgument());
          case 6 -> argv.set(1, values.anyKey());
          case 7 -> argv.set(index, argv.get(index).toLowerCase(Locale.ROOT));
          default -> argv.set(index, values.invalidArgument());
        }
      }
    }
  }

  private Step transaction(Random random, CommandSource source) {
    List<FuzzCommand> lines = new ArrayList<>();
    for (int i = 1 + random.nextInt(8); i > 0; i--) {
      for (FuzzCommand line : source.lines()) {
        boolean updatesCache =
            line.name().equals("PFCOUNT") && line.size() == 2; // see DifferentialRunner
        if (filter.isQueued(line) && !updatesCache) {
          lines.add(line);
        }
      }
    }
    return lines.isEmpty() ? Step.RESTART : new Step(Kind.TRANSACTION, lines);
  }

  private static Step dumpRestore(Random random, ArgumentGenerator values) {
    String from = values.anyKey();
    while (from.startsWith(
        ArgumentGenerator.TAG + "r")) { // stream node boundaries would differ between the two sides
      from = values.anyKey();
    }
    return new Step(
        random.nextBoolean() ? Kind.RESTORE_ORACLE_DUMP : Kind.RESTORE_OWN_DUMP,
        List.of(
            FuzzCommand.of("DUMP", from),
            FuzzCommand.of(
                "RESTORE",
                random.nextInt(3) == 0 ? from : keyOfSameType(from, random),
                "0",
                "",
                "REPLACE")));
  }

  private static String keyOfSameType(String key, Random random) {
    return key.substring(0, key.length() - 1) + random.nextInt(3);
  }

  private static FuzzCommand shortTtlCommand(Random random, ArgumentGenerator values) {
    String key = values.anyKey();
    return switch (random.nextInt(4)) {
      case 0 -> FuzzCommand.of("SET", values.generate('t'), "short", "PX", "1");
      case 1 -> FuzzCommand.of("PSETEX", values.generate('t'), "1", "short");
      case 2 -> FuzzCommand.of("GETEX", values.generate('t'), "PX", "1");
      default -> FuzzCommand.of("PEXPIRE", key, "1");
    };
  }

  private static FuzzCommand randomReplyCommand(Random random, ArgumentGenerator values) {
    String count = "" + (random.nextInt(24) - 8);
    return switch (random.nextInt(10)) {
      case 0 -> FuzzCommand.of("SPOP", values.generate('s'));
      case 1 -> FuzzCommand.of("SPOP", values.generate('s'), count);
      case 2 -> FuzzCommand.of("SRANDMEMBER", values.generate('s'));
      case 3 -> FuzzCommand.of("SRANDMEMBER", values.generate('s'), count);
      case 4 -> FuzzCommand.of("HRANDFIELD", values.generate('h'));
      case 5 -> FuzzCommand.of("HRANDFIELD", values.generate('h'), count);
      case 6 -> FuzzCommand.of("HRANDFIELD", values.generate('h'), count, "WITHVALUES");
      case 7 -> FuzzCommand.of("ZRANDMEMBER", values.generate('z'));
      case 8 -> FuzzCommand.of("ZRANDMEMBER", values.generate('z'), count);
      default -> FuzzCommand.of("ZRANDMEMBER", values.generate('z'), count, "WITHSCORES");
    };
  }

  private static FuzzCommand scanCommand(Random random, ArgumentGenerator values) {
    List<String> argv = new ArrayList<>();
    switch (random.nextInt(4)) {
      case 0 -> argv.addAll(List.of("SCAN", "0"));
      case 1 -> argv.addAll(List.of("SSCAN", values.generate('s'), "0"));
      case 2 -> argv.addAll(List.of("HSCAN", values.generate('h'), "0"));
      default -> argv.addAll(List.of("ZSCAN", values.generate('z'), "0"));
    }
    if (random.nextInt(3) == 0) {
      argv.addAll(List.of("MATCH", values.generate('P')));
    }
    if (random.nextInt(3) == 0) {
      argv.addAll(List.of("COUNT", values.generate('n')));
    }
    if (argv.getFirst().equals("SCAN") && random.nextInt(3) == 0) {
      argv.addAll(List.of("TYPE", random.nextBoolean() ? "zset" : "string"));
    }
    return FuzzCommand.of(argv.toArray(String[]::new));
  }
}
