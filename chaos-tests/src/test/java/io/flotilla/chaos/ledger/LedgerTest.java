package io.flotilla.chaos.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/**
 * Tests the ledger with histories whose verdict is known. A check that cannot fail would prove
 * nothing about the cluster.
 */
final class LedgerTest {
  private static List<String> verdict(Consumer<Ledger> history) {
    Ledger ledger = new Ledger();
    history.accept(ledger);
    return ledger.violations();
  }

  private static void assertValid(Consumer<Ledger> history) {
    assertThat(verdict(history)).isEmpty();
  }

  private static void assertViolation(String message, Consumer<Ledger> history) {
    assertThat(verdict(history)).isNotEmpty().allSatisfy(v -> assertThat(v).contains(message));
  }

  @Test
  void valuesAtAcknowledgedPositionsPass() {
    assertValid(l -> {
      l.pushed("k", "a", 1);
      l.pushed("k", "b", 2);
      l.checkList("k", List.of("a", "b"));
    });
  }

  @Test
  void missingAcknowledgedValueIsViolation() {
    assertViolation(
        "acknowledged b is missing",
        l -> {
          l.pushed("k", "a", 1);
          l.pushed("k", "b", 2);
          l.checkList("k", List.of("a"));
        });
  }

  @Test
  void duplicatedValueIsViolation() {
    assertViolation(
        "a is duplicated",
        l -> {
          l.pushed("k", "a", 1);
          l.checkList("k", List.of("a", "a"));
        });
  }

  @Test
  void reorderedValuesAreViolation() {
    assertViolation(
        "was acknowledged at that position",
        l -> {
          l.pushed("k", "a", 1);
          l.pushed("k", "b", 2);
          l.checkList("k", List.of("b", "a"));
        });
  }

  @Test
  void twoValuesAtSamePositionAreViolation() {
    assertViolation(
        "both acknowledged at position 1",
        l -> {
          l.pushed("k", "a", 1);
          l.pushed("k", "b", 1);
        });
  }

  @Test
  void indeterminatePushIsOptional() {
    assertValid(l -> {
      l.pushUnknown("k", "u");
      l.pushed("k", "a", 2);
      l.checkList("k", List.of("u", "a"));
    });
    assertValid(l -> {
      l.pushUnknown("k", "u");
      l.pushed("k", "a", 1);
      l.checkList("k", List.of("a"));
    });
  }

  @Test
  void failedPushMustBeAbsent() {
    assertViolation(
        "although its push failed",
        l -> {
          l.pushFailed("k", "n");
          l.checkList("k", List.of("n"));
        });
  }

  @Test
  void unpushedValueIsViolation() {
    assertViolation("never pushed", l -> l.checkList("k", List.of("x")));
  }

  @Test
  void countersAreBoundedByAcknowledgedAndUnknown() {
    Consumer<Ledger> history =
        l -> {
          l.incremented("c", 1);
          l.incremented("c", 3);
          l.incrementUnknown("c");
        };
    assertValid(history.andThen(l -> l.checkCounter("c", 3)));
    assertViolation("more than", history.andThen(l -> l.checkCounter("c", 4)));
    assertViolation("the highest as 3", history.andThen(l -> l.checkCounter("c", 2)));
  }

  @Test
  void twoIncrementsWithSameReplyAreViolation() {
    assertViolation(
        "two increments returned 1",
        l -> {
          l.incremented("c", 1);
          l.incremented("c", 1);
        });
  }

  @Test
  void lostIncrementIsDetectedWhenReplyIsReused() {
    assertThat(
            verdict(l -> {
              l.incremented("c", 1);
              l.incremented("c", 1);
              l.checkCounter("c", 1);
            }))
        .hasSize(2)
        .anySatisfy(v -> assertThat(v).contains("2 increments were acknowledged"));
  }

  @Test
  void indeterminateIncrementIsOptional() {
    assertValid(l -> {
      l.incrementUnknown("c");
      l.incremented("c", 1);
      l.checkCounter("c", 1);
    });
  }

  @Test
  void registerHoldsLastAcknowledgedOrIndeterminateVersion() {
    Consumer<Ledger> history =
        l -> {
          l.set("r", 1);
          l.setUnknown("r", 2);
        };
    assertValid(history.andThen(l -> l.checkRegister("r", 1)));
    assertValid(history.andThen(l -> l.checkRegister("r", 2)));
    assertViolation("was acknowledged last", history.andThen(l -> l.checkRegister("r", 0)));
    assertViolation("was acknowledged last", history.andThen(l -> l.checkRegister("r", 3)));
  }

  @Test
  void staleReadIsDetectedImmediately() {
    assertViolation(
        "read 1 after 2",
        l -> {
          l.set("r", 1);
          l.set("r", 2);
          l.read("r", 1);
        });
  }

  @Test
  void observedWriteIsNeitherUndoneNorRepeated() {
    assertViolation(
        "read 1 after 2",
        l -> {
          l.set("r", 1);
          l.setUnknown("r", 2);
          l.read("r", 2);
          l.read("r", 1);
        });
    assertViolation(
        "read 2 after 3",
        l -> {
          l.setUnknown("r", 2);
          l.read("r", 2);
          l.set("r", 3);
          l.read("r", 2);
        });
  }
}
