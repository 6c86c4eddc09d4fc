package io.flotilla.statemachine.amplification;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.CaseGenerator;
import io.flotilla.testing.amplification.Coverage;
import io.flotilla.testing.amplification.Mode;
import io.flotilla.testing.amplification.Scale;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that every shard command stays within the entry budget, by counting bytes and steps.
 *
 * <p>{@code -Damplification.only=REGEX} selects cases by name.
 */
final class CommandTableBudgetTest {
  /** A dataset takes 200 to 500 KiB. */
  private static final Scale SCALE = new Scale(128 << 10, 4096, 1000, 40, 120);

  /** Far less than a dataset: a command that copies one must be rejected. */
  private static final EntryBudget TIGHT = budget(32 << 10);

  /** Enough for one copy of a dataset, but not for one in each repetition. */
  private static final EntryBudget GENEROUS = budget(2 << 20);

  private static final List<Mode> REPEATED =
      List.of(Mode.PIPELINE, Mode.MULTI, Mode.SCRIPT, Mode.BLOCKED);

  private static final Pattern OPTION = Pattern.compile("\\b[A-Z](?:[A-Z_-]|\\.[A-Z])*\\b");
  private static final Pattern OVER_BUDGET = Pattern.compile("^OOM|command-max-steps");
  private static final Pattern ONLY = Pattern.compile(System.getProperty("amplification.only", ""));
  private static final List<Case> CASES = CaseGenerator.shardCases(SCALE);
  private static final int NUMBERED_DATABASE = 2;

  private static final List<Command> COMMANDS =
      new CommandTable(CommandGroups.ALL)
          .all().stream()
              .filter(command ->
                  !(command.body() instanceof Command.Body.Container
                      || command.body() instanceof Command.Body.Node))
              .toList();

  private final List<String> violations = new ArrayList<>();

  private static EntryBudget budget(long bytes) {
    return new EntryBudget(Long.MAX_VALUE, bytes, bytes, 100_000);
  }

  @Test
  void everyCommandOptionHasCase() {
    for (Command command : COMMANDS) {
      Set<String> tokens =
          casesOf(command).flatMap(each -> each.command().stream()).collect(toSet());
      assertThat(OPTION.matcher(command.reference()).results().map(MatchResult::group))
          .as("options of %s that no line in Forms covers", command.reference())
          .filteredOn(token -> !tokens.contains(token))
          .isEmpty();
    }
  }

  @Test
  void everyBlockingCommandHasBlockingCase() {
    assertThat(COMMANDS)
        .filteredOn(command -> command.has(CommandFlag.BLOCKING))
        .isNotEmpty()
        .allMatch(command -> casesOf(command).anyMatch(each -> !each.trigger().isEmpty()));
  }

  /** Runs each case alone under both budgets, and in one other mode that the seed chooses. */
  @Test
  @Tag("slow")
  void everyCommandStaysWithinBudget() {
    Random random = new Random(TestSeed.get());
    Coverage coverage = new Coverage();
    forEachCase((trials, testCase) -> {
      if (!testCase.supports(Mode.ALONE)) {
        trials.run(testCase, Mode.BLOCKED, GENEROUS);
        return;
      }
      Reply reply = trials.run(testCase, Mode.ALONE, GENEROUS);
      coverage.record(
          MeasuredReplica.commandOf(testCase.command()).fullName(),
          testCase,
          reply instanceof Reply.Error error ? error.text() : null);
      trials.run(testCase, Mode.ALONE, TIGHT);
      trials.run(testCase, REPEATED.get(random.nextInt(REPEATED.size())), GENEROUS);
    });
    violations.addAll(
        coverage.gaps(
            ONLY.pattern().isEmpty()
                ? COMMANDS.stream().map(Command::fullName).toList()
                : List.of()));
    assertNoViolations();
  }

  @Test
  @Tag("soak")
  void everyCommandStaysWithinBudgetInEveryMode() {
    forEachCase(CommandTableBudgetTest::runRepeated);
    forEachPlainCase(0, CommandTableBudgetTest::runRepeated);
    forEachPlainCase(NUMBERED_DATABASE, CommandTableBudgetTest::runRepeated);
    assertNoViolations();
  }

  @Test
  @Tag("soak")
  void everyReplyFitsItsOrigin() {
    forEachCase(
        Scope.plain(0, false),
        CASES,
        (trials, testCase) ->
            trials.run(testCase, testCase.supports(Mode.ALONE) ? Mode.MULTI : Mode.BLOCKED, TIGHT));
    assertNoViolations();
  }

  /** Each of these cases must succeed, or be stopped by a budget. */
  @ParameterizedTest
  @ValueSource(ints = {0, NUMBERED_DATABASE})
  @Tag("slow")
  void formsOfThePlainPortStayWithinBudget(int database) {
    Random random = new Random(TestSeed.get());
    Set<String> succeeded = new HashSet<>();
    forEachPlainCase(
        database,
        (trials, testCase) -> {
          if (!testCase.supports(Mode.ALONE)) {
            trials.run(testCase, Mode.BLOCKED, GENEROUS);
            return;
          }
          if (!(trials.run(testCase, Mode.ALONE, GENEROUS) instanceof Reply.Error error)) {
            succeeded.add(testCase.command().getFirst());
          } else if (!OVER_BUDGET.matcher(error.text()).find()) {
            violations.add(testCase + " is malformed: " + error.text());
          }
          trials.run(testCase, Mode.ALONE, TIGHT);
          trials.run(testCase, REPEATED.get(random.nextInt(REPEATED.size())), GENEROUS);
        });
    assertNoViolations();
    assertThat(succeeded).contains("MOVE", "COPY", "SWAPDB", "SORT");
  }

  private static void runRepeated(Trials trials, Case testCase) {
    for (Mode mode : REPEATED) {
      if (testCase.supports(mode)) {
        trials.run(testCase, mode, TIGHT);
        trials.run(testCase, mode, GENEROUS);
      }
    }
  }

  private void forEachPlainCase(int database, BiConsumer<Trials, Case> action) {
    forEachCase(
        new Scope(database, Scope.Mode.PLAIN), CaseGenerator.plainCases(SCALE, database), action);
  }

  private void forEachCase(BiConsumer<Trials, Case> action) {
    forEachCase(Scope.CLUSTER, CASES, action);
  }

  private void forEachCase(Scope scope, List<Case> all, BiConsumer<Trials, Case> action) {
    all.stream()
        .filter(each -> ONLY.matcher(each.name()).find())
        .collect(
            groupingBy(
                each -> List.of(each.datasets(), each.prelude()), LinkedHashMap::new, toList()))
        .values()
        .forEach(cases -> {
          Trials trials = new Trials(scope, setupCommands(cases.getFirst()), violations::add);
          cases.forEach(each -> action.accept(trials, each));
        });
  }

  private void assertNoViolations() {
    System.out.printf("%d commands, %d cases%n", COMMANDS.size(), CASES.size());
    violations.forEach(System.out::println);
    assertThat(violations).isEmpty();
  }

  private static List<List<String>> setupCommands(Case testCase) {
    return Stream.concat(
            testCase.datasets().stream().flatMap(dataset -> dataset.commands(SCALE).stream()),
            testCase.prelude().stream())
        .toList();
  }

  private static Stream<Case> casesOf(Command command) {
    return CASES.stream()
        .filter(each ->
            MeasuredReplica.commandOf(each.command()).fullName().equals(command.fullName()));
  }
}
