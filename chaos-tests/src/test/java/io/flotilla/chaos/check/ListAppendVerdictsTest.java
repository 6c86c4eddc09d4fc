package io.flotilla.chaos.check;

import static io.flotilla.chaos.history.Operation.fail;
import static io.flotilla.chaos.history.Operation.info;
import static io.flotilla.chaos.history.Operation.ok;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.chaos.check.Anomaly.Kind;
import io.flotilla.chaos.check.Transaction.Append;
import io.flotilla.chaos.check.Transaction.Read;
import io.flotilla.chaos.check.Transaction.Result;
import io.flotilla.chaos.history.Operation;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/** List-append histories with known verdicts, one for each kind of anomaly. */
final class ListAppendVerdictsTest {
  private static Append append(String key, long value) {
    return new Append(key, value);
  }

  private static Read read(String key) {
    return new Read(key);
  }

  private static List<Long> list(long... values) {
    return Arrays.stream(values).boxed().toList();
  }

  private static Transaction steps(Transaction.Step... steps) {
    return Transaction.of(steps);
  }

  @SafeVarargs
  @SuppressWarnings("varargs") // the array is only read
  private static Result result(List<Long>... reads) {
    return new Result(Arrays.stream(reads).toList());
  }

  @SafeVarargs
  @SuppressWarnings("varargs") // the array is only read
  private static List<Kind> kinds(Operation<Transaction, Result>... history) {
    return ListAppend.check(Arrays.stream(history).toList()).stream()
        .map(Anomaly::kind)
        .distinct()
        .toList();
  }

  @Test
  void staleReadIsGSingleRealtime() {
    List<Kind> kinds =
        kinds(
            ok(0, 0, 10, steps(append("x", 1)), result()),
            ok(1, 20, 30, steps(read("x")), result(list())));
    assertThat(kinds).containsExactly(Kind.G_SINGLE_REALTIME);
    assertThat(kinds).as("it is serializable").noneMatch(Kind::violatesSerializability);
    assertThat(
            kinds(
                ok(0, 0, 10, steps(append("x", 1)), result()),
                ok(1, 5, 30, steps(read("x")), result(list()))))
        .as("they overlap")
        .isEmpty();
  }

  @Test
  void writeReadCycleIsG1c() {
    assertThat(
            kinds(
                ok(0, 0, 100, steps(append("x", 1), read("y")), result(list(1))),
                ok(1, 0, 100, steps(append("x", 2), append("y", 1)), result()),
                ok(2, 0, 100, steps(read("x")), result(list(1, 2)))))
        .containsExactly(Kind.G1C);
  }

  @Test
  void divergentReadsAreIncompatibleOrder() {
    assertThat(
            kinds(
                ok(0, 0, 100, steps(append("x", 1)), result()),
                ok(1, 0, 100, steps(append("x", 2)), result()),
                ok(2, 0, 100, steps(append("x", 3)), result()),
                ok(3, 0, 100, steps(read("x")), result(list(1, 2))),
                ok(4, 0, 100, steps(read("x")), result(list(1, 3)))))
        .containsExactly(Kind.INCOMPATIBLE_ORDER);
  }

  @Test
  void repeatedValueIsDuplicate() {
    assertThat(
            kinds(
                ok(0, 0, 10, steps(append("x", 1)), result()),
                ok(1, 20, 30, steps(read("x")), result(list(1, 1)))))
        .contains(Kind.DUPLICATE);
  }

  @Test
  void valueMissingFromFinalReadIsLostAppend() {
    assertThat(
            kinds(
                ok(0, 0, 10, steps(append("x", 5)), result()),
                ok(1, 20, 30, Transaction.finalRead("x"), result(list()))))
        .contains(Kind.LOST_APPEND);
  }

  @Test
  void writeCycleIsG0() {
    assertThat(
            kinds(
                ok(0, 0, 100, steps(append("x", 1), append("y", 2)), result()),
                ok(1, 0, 100, steps(append("x", 2), append("y", 1)), result()),
                ok(2, 0, 100, steps(read("x"), read("y")), result(list(1, 2), list(1, 2)))))
        .containsExactly(Kind.G0);
  }

  @Test
  void singleAntiDependencyCycleIsGSingle() {
    assertThat(
            kinds(
                ok(0, 0, 100, steps(append("x", 1), append("y", 1)), result()),
                ok(1, 0, 100, steps(read("x"), read("y")), result(list(), list(1))),
                ok(2, 0, 100, steps(read("x")), result(list(1)))))
        .containsExactly(Kind.G_SINGLE);
  }

  @Test
  void writeSkewIsG2() {
    assertThat(
            kinds(
                ok(0, 0, 100, steps(read("x"), append("y", 1)), result(list())),
                ok(1, 0, 100, steps(read("y"), append("x", 1)), result(list())),
                ok(2, 0, 100, steps(read("x"), read("y")), result(list(1), list(1)))))
        .containsExactly(Kind.G2);
  }

  @Test
  void abortedReadIsG1a() {
    assertThat(
            kinds(
                fail(0, 0, 10, steps(append("x", 1)), "MOVED 1 127.0.0.1:1"),
                ok(1, 20, 30, steps(read("x")), result(list(1)))))
        .containsExactly(Kind.G1A);
  }

  @Test
  void intermediateReadIsG1b() {
    assertThat(
            kinds(
                ok(0, 0, 100, steps(append("x", 1), append("x", 2)), result()),
                ok(1, 0, 100, steps(read("x")), result(list(1)))))
        .contains(Kind.G1B);
  }

  @Test
  void reversedAppendsAreIncompatibleOrder() {
    assertThat(
            kinds(
                ok(0, 0, 100, steps(append("x", 1), append("x", 2)), result()),
                ok(1, 0, 100, steps(read("x")), result(list(2, 1)))))
        .contains(Kind.INCOMPATIBLE_ORDER);
  }

  @Test
  void readOfUnappendedValueIsGarbage() {
    assertThat(kinds(ok(0, 0, 10, steps(read("x")), result(list(9)))))
        .containsExactly(Kind.GARBAGE);
  }

  @Test
  void transactionMustSeeOwnWrites() {
    assertThat(kinds(ok(0, 0, 10, steps(append("x", 1), read("x")), result(list()))))
        .contains(Kind.INTERNAL);
    assertThat(
            kinds(
                ok(0, 0, 10, steps(read("x"), append("x", 1), read("x")), result(list(), list(1)))))
        .isEmpty();
    assertThat(
            kinds(
                ok(0, 0, 100, steps(append("x", 2)), result()),
                ok(1, 0, 100, steps(read("x"), read("x")), result(list(), list(2)))))
        .contains(Kind.INTERNAL);
  }

  @Test
  void readOfOwnFutureAppendIsInternal() {
    assertThat(kinds(ok(0, 0, 10, steps(read("x"), append("x", 1)), result(list(1)))))
        .contains(Kind.INTERNAL);
  }

  @Test
  void indeterminateTransactionCountsOnlyIfObserved() {
    Operation<Transaction, Result> indeterminate =
        info(0, 0, steps(append("x", 1), append("y", 1)), "timeout");
    assertThat(
            kinds(
                indeterminate,
                ok(1, 20, 30, Transaction.finalRead("x"), result(list())),
                ok(1, 40, 50, Transaction.finalRead("y"), result(list()))))
        .as("it never happened")
        .isEmpty();
    assertThat(
            kinds(
                indeterminate,
                ok(1, 20, 30, Transaction.finalRead("x"), result(list())),
                ok(1, 40, 50, Transaction.finalRead("y"), result(list(1)))))
        .as("it happened between the reads")
        .isEmpty();
    assertThat(
            kinds(
                indeterminate,
                ok(1, 20, 30, Transaction.finalRead("x"), result(list(1))),
                ok(1, 40, 50, Transaction.finalRead("y"), result(list()))))
        .as("half of it happened")
        .isNotEmpty();
  }

  @Test
  void temporarilyMissingWriteIsDetected() {
    assertThat(
            kinds(
                ok(0, 0, 10, steps(append("x", 1)), result()),
                ok(1, 20, 30, steps(read("x")), result(list(1))),
                ok(1, 40, 50, steps(read("x")), result(list())),
                ok(1, 60, 70, steps(read("x")), result(list(1)))))
        .containsExactly(Kind.G_SINGLE_REALTIME);
  }

  @Test
  void nonUniqueValuesAreRejected() {
    assertThatThrownBy(() ->
            kinds(
                ok(0, 0, 10, steps(append("x", 1)), result()),
                ok(1, 0, 10, steps(append("x", 1)), result())))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
