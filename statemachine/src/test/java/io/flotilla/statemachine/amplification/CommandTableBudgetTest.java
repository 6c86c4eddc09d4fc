package io.flotilla.statemachine.amplification;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.CaseGenerator;
import io.flotilla.testing.amplification.Coverage;
import io.flotilla.testing.amplification.Mode;
import io.flotilla.testing.amplification.Scale;
import java.util.ArrayList;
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

/**
 * Holds every command of a shard to the entry's budget, by counting bytes and steps.
 *
 * <p>{@code -Damplification.only=REGEX} selects cases by name.
 */
final class CommandTableBudgetTest {
  /** A dataset takes 200 to 500 KiB. */
  private static final Scale SCALE = new Scale(128 << 10, 4096, 1000, 40, 120);

  /** Far less than a dataset: a command that copies one must be refused. */
  private static final EntryBudget TIGHT = budget(32 << 10);

  /** Enough for one copy of a dataset, but not for one in each repetition. */
  private static final EntryBudget ROOMY = budget(2 << 20);

  private static final List<Mode> REPEATED =
      List.of(Mode.PIPELINE, Mode.MULTI, Mode.SCRIPT, Mode.BLOCKED);

  private static final Pattern OPTION = Pattern.compile("\\b[A-Z][A-Z_-]*\\b");
  private static final Pattern ONLY = Pattern.compile(System.getProperty("amplification.only", ""));
  private static final List<Case> CASES = CaseGenerator.shardCases(SCALE);

  private static final List<Command> COMMANDS =
      new CommandTable(Families.ALL)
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
  void everyOptionOfEveryCommandHasACase() {
    for (Command command : COMMANDS) {
      Set<String> words =
          casesOf(command).flatMap(each -> each.command().stream()).collect(toSet());
      assertThat(OPTION.matcher(command.reference()).results().map(MatchResult::group))
          .as("the words of %s that no line in Forms has", command.reference())
          .filteredOn(word -> !words.contains(word))
          .isEmpty();
    }
  }

  @Test
  void everyBlockingCommandHasACaseThatBlocks() {
    assertThat(COMMANDS)
        .filteredOn(command -> command.has(Flag.BLOCKING))
        .isNotEmpty()
        .allMatch(command -> casesOf(command).anyMatch(each -> !each.trigger().isEmpty()));
  }

  /** Runs each case alone under both budgets, and in one other mode that the seed chooses. */
  @Test
  void everyCommandKeepsToTheBudget() {
    Random random = new Random(TestSeed.get());
    Coverage coverage = new Coverage();
    forEachCase((trials, tried) -> {
      if (!tried.supports(Mode.ALONE)) {
        trials.run(tried, Mode.BLOCKED, ROOMY);
        return;
      }
      Reply reply = trials.run(tried, Mode.ALONE, ROOMY);
      coverage.record(
          MeasuredReplica.commandOf(tried.command()).fullName(),
          tried,
          reply instanceof Reply.Error error ? error.text() : null);
      trials.run(tried, Mode.ALONE, TIGHT);
      trials.run(tried, REPEATED.get(random.nextInt(REPEATED.size())), ROOMY);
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
  void everyCommandKeepsToTheBudgetInEveryMode() {
    forEachCase((trials, tried) -> {
      for (Mode mode : REPEATED) {
        if (tried.supports(mode)) {
          trials.run(tried, mode, TIGHT);
          trials.run(tried, mode, ROOMY);
        }
      }
    });
    assertNoViolations();
  }

  private void forEachCase(BiConsumer<Trials, Case> action) {
    CASES.stream()
        .filter(each -> ONLY.matcher(each.name()).find())
        .collect(
            groupingBy(
                each -> List.of(each.datasets(), each.prelude()), LinkedHashMap::new, toList()))
        .values()
        .forEach(cases -> {
          Trials trials = new Trials(loading(cases.getFirst()), violations::add);
          cases.forEach(each -> action.accept(trials, each));
        });
  }

  private void assertNoViolations() {
    System.out.printf("%d commands, %d cases%n", COMMANDS.size(), CASES.size());
    violations.forEach(System.out::println);
    assertThat(violations).isEmpty();
  }

  private static List<List<String>> loading(Case tried) {
    return Stream.concat(
            tried.datasets().stream().flatMap(dataset -> dataset.commands(SCALE).stream()),
            tried.prelude().stream())
        .toList();
  }

  private static Stream<Case> casesOf(Command command) {
    return CASES.stream()
        .filter(each ->
            MeasuredReplica.commandOf(each.command()).fullName().equals(command.fullName()));
  }
}
