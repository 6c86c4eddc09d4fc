package io.flotilla.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.history.Operation;
import io.flotilla.testing.TestTimeouts;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Constructed histories with the anomalies that a transaction across shards can cause. */
final class KeyGroupTest {
  private final List<Operation<KeyGroup.Action, List<String>>> history = new ArrayList<>();

  private void ok(long from, long to, String result, String... commands) {
    history.add(
        Operation.ok(
            history.size(),
            from,
            to,
            KeyGroup.Action.of("g", commands),
            List.of(result.split(" ", -1))));
  }

  private Verdict verdict() {
    return Linearizability.check(new KeyGroup(), history, TestTimeouts.WAIT);
  }

  /** Asserts that the history passes until this operation is added. */
  private void assertAnomaly(long from, long to, String result, String... commands) {
    assertThat(verdict()).isInstanceOf(Verdict.Linearizable.class);
    ok(from, to, result, commands);
    assertThat(verdict()).isInstanceOf(Verdict.Illegal.class);
  }

  @Test
  void readOfHalfOfAWriteIsAnAnomaly() {
    ok(0, 10, "OK", "MSET a 1 b 1");
    ok(1, 9, "nil nil", "MGET a b");
    ok(1, 9, "1 1", "MGET a b");
    assertAnomaly(1, 9, "1 nil", "MGET a b");
  }

  @Test
  void writesInDifferentOrdersOnTwoShardsAreAnAnomaly() {
    ok(0, 10, "OK", "MSET a 1 b 1");
    ok(0, 10, "OK", "MSET a 2 b 2");
    assertAnomaly(11, 12, "1 2", "MGET a b");
  }

  @Test
  void longForkIsAnAnomalyAlthoughEachKeyIsLinearizable() {
    ok(0, 10, "OK", "MSET a 1");
    ok(0, 10, "OK", "MSET b 2");
    ok(1, 9, "1 nil", "MGET a b");
    assertAnomaly(1, 9, "nil 2", "MGET a b");
  }

  @Test
  void writeSkewIsAnAnomaly() {
    ok(0, 10, "nil OK", "MGET a", "MSET b 1");
    assertAnomaly(0, 10, "nil OK", "MGET b", "MSET a 2");
  }

  @Test
  void serializableReadThatIsStaleIsAnAnomaly() {
    ok(0, 10, "OK", "MSET a 1 b 1");
    ok(1, 2, "1", "MGET a");
    assertAnomaly(3, 4, "nil", "MGET b");
  }

  @Test
  void twoSuccessfulMsetnxOfOneKeyAreAnAnomaly() {
    ok(0, 10, "1", "MSETNX a 1 b 1");
    ok(0, 10, "0", "MSETNX c 3 a 3");
    assertAnomaly(0, 10, "1", "MSETNX c 2 b 2");
  }

  @Test
  void renamedKeyUnderBothNamesIsAnAnomaly() {
    ok(0, 1, "OK", "MSET a 1");
    ok(2, 10, "OK", "RENAME a b");
    ok(3, 9, "1", "EXISTS a b");
    assertAnomaly(3, 9, "2", "EXISTS a b");
  }

  @Test
  void movedElementInNeitherListIsAnAnomaly() {
    ok(0, 1, "1", "RPUSH a 7");
    ok(2, 10, "7", "LMOVE a b LEFT RIGHT");
    assertAnomaly(3, 9, "nil", "BLPOP a b 0.1");
  }

  @Test
  void elementDeliveredTwiceIsAnAnomaly() {
    ok(0, 10, "b 7", "BLPOP a b 0.1");
    ok(1, 2, "1", "RPUSH b 7");
    assertAnomaly(0, 10, "b 7", "LMPOP 2 c b LEFT");
  }

  @Test
  void indeterminateWriteTakesEffectWhollyOrNotAtAll() {
    history.add(Operation.info(0, 0, KeyGroup.Action.of("g", "MSET a 1 b 1"), "timeout"));
    ok(1, 2, "nil nil", "MGET a b");
    ok(3, 4, "1", "MGET a");
    assertAnomaly(5, 6, "nil", "MGET b");
  }

  @Test
  void visibleFailedWriteIsAnAnomaly() {
    history.add(Operation.fail(0, 0, 1, KeyGroup.Action.of("g", "MSET a 1 b 1"), "TRYAGAIN"));
    assertAnomaly(2, 3, "1 1", "MGET a b");
  }
}
