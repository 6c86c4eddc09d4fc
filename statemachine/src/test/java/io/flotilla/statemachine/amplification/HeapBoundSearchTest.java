package io.flotilla.statemachine.amplification;

import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.CaseGenerator;
import io.flotilla.testing.amplification.Mode;
import io.flotilla.testing.amplification.Scale;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Searches for a command whose data takes more heap than a node admits it by. It tries every form
 * of every write at sizes that the seed chooses. It then repeats each command's form with the most
 * heap per counted byte until that is refused, restarts the replica, and moves and imports its
 * keys.
 *
 * <p>{@code -Damplification.only=REGEX} selects commands by name.
 */
final class HeapBoundSearchTest {
  private static final Pattern ONLY = Pattern.compile(System.getProperty("amplification.only", ""));

  private static final List<String> WRITES =
      new CommandTable(CommandGroups.ALL)
          .all().stream()
              .filter(command -> command.body() instanceof Command.Body.Write)
              .map(Command::fullName)
              .toList();

  /** Cases without long elements gain nothing from a scale that makes those longer. */
  private static final Pattern LONG_ELEMENTS = Pattern.compile("huge|string");

  private static final int MIN_PADDED_BYTES = 64 << 10;

  private final Random random = new Random(TestSeed.get());
  private final List<String> violations = new ArrayList<>();

  @Test
  void everyWriteHasCase() {
    assertThat(byCommand(casesAt(scale(100, 200, 100, 200))).keySet()).containsAll(WRITES);
  }

  @Test
  @Tag("slow")
  void liveHeapStaysWithinTheBound() {
    Map<String, List<Case>> cases = byCommand(seededCases());
    List<String> neverRefused = new ArrayList<>();
    for (String command : WRITES.stream().filter(ONLY.asPredicate()).toList()) {
      RepeatedForm costliest =
          cases.getOrDefault(command, List.of()).stream()
              .map(this::probe)
              .max(Comparator.comparingDouble(RepeatedForm::heapPerCountedByte))
              .orElseThrow();
      if (costliest.heapPerCountedByte() > 0) {
        costliest.fill();
      }
      if (!costliest.replica.hasRefused()) {
        neverRefused.add(command);
      }
      report(costliest.form, costliest.replica.violationsWithRestart());
      report(costliest.form, costliest.replica.violationsAfterMove());
      report(costliest.form, costliest.replica.violationsAfterImport());
    }
    assertThat(violations).as("seed %d", TestSeed.get()).isEmpty();
    assertThat(neverRefused)
        .as("commands whose forms leave no data")
        .hasSizeLessThan(WRITES.size() / 8);
  }

  private RepeatedForm probe(Case form) {
    RepeatedForm repeated = new RepeatedForm(form);
    report(form, repeated.replica.violations());
    return repeated;
  }

  private void report(Case form, List<String> found) {
    found.forEach(violation -> violations.add(form + " with " + form.scale() + ", " + violation));
  }

  /** Every form with short or with medium elements, and with padded ones if it has any. */
  private List<Case> seededCases() {
    List<Case> shorter = casesAt(scale(40, 3000, 60, 200));
    List<Case> medium = casesAt(scale(3000, MIN_PADDED_BYTES, 200, 1000));
    List<Case> cases = new ArrayList<>();
    for (int i = 0; i < shorter.size(); i++) {
      cases.add((random.nextBoolean() ? shorter : medium).get(i));
    }
    casesAt(scale(256 << 10, 600 << 10, 60, 200)).stream()
        .filter(each -> LONG_ELEMENTS.matcher(each.name()).find())
        .forEach(cases::add);
    return cases;
  }

  /** A command's arguments name between a tenth and nine tenths of the tiny elements. */
  private Scale scale(int minHugeBytes, int maxHugeBytes, int minTinyCount, int maxTinyCount) {
    double hugeBytes = Math.exp(random.nextDouble(Math.log(minHugeBytes), Math.log(maxHugeBytes)));
    int tinyCount = random.nextInt(minTinyCount, maxTinyCount);
    int arguments = hugeBytes > MIN_PADDED_BYTES ? 2 : tinyCount * random.nextInt(1, 10) / 10;
    return new Scale((int) hugeBytes, tinyCount, arguments, 1, 0);
  }

  /** Omits the cases that block: a waiting client is not data, and has an account of its own. */
  private static List<Case> casesAt(Scale scale) {
    return Stream.of(CaseGenerator.shardCases(scale), CaseGenerator.plainCases(scale, 0))
        .flatMap(List::stream)
        .filter(each -> each.supports(Mode.ALONE))
        .toList();
  }

  private static Map<String, List<Case>> byCommand(List<Case> cases) {
    return cases.stream()
        .collect(groupingBy(each -> MeasuredReplica.commandOf(each.command()).fullName()));
  }
}
