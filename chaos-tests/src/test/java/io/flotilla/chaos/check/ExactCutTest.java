package io.flotilla.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.history.Operation;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The judge of backups passes every true moment, and nothing else. */
final class ExactCutTest {
  /** Around a copy that is asked for at 10 and whole at 50. */
  private static final List<Operation<Integer, Long>> WRITES =
      List.of(
          Operation.ok(1, 0, 5, 1, 1L),
          Operation.ok(1, 20, 25, 2, 1L),
          Operation.ok(2, 22, 28, 3, 1L),
          Operation.ok(1, 30, 35, 4, 1L),
          Operation.info(3, 2, 5, "TIMEOUT"),
          Operation.fail(4, 2, 3, 6, "MOVED"),
          Operation.ok(1, 60, 65, 7, 1L));

  private static List<String> ofCopyWith(int... numbers) {
    BitSet has = new BitSet();
    IntStream.of(numbers).forEach(has::set);
    return ExactCut.check(WRITES, new ExactCut.Copy(10, 50, has));
  }

  @Test
  void whatWasUnderWayOrUnknownMayBeThereOrNot() {
    assertThat(ofCopyWith(1)).isEmpty();
    assertThat(ofCopyWith(1, 2)).isEmpty();
    assertThat(ofCopyWith(1, 3)).isEmpty();
    assertThat(ofCopyWith(1, 2, 3, 4, 5)).isEmpty();
  }

  @Test
  void whatWasAcknowledgedBeforeTheCallIsThere() {
    assertThat(ofCopyWith()).containsExactly("lacks write 1, acknowledged before it was asked for");
  }

  @Test
  void noWriteIsThereWithoutAnEarlierOneOfAnyClient() {
    assertThat(ofCopyWith(1, 2, 4))
        .containsExactly("lacks write 3, acknowledged before write 4 began, which it has");
  }

  @Test
  void nothingIsThereThatWasRefusedOrNotMadeYet() {
    assertThat(ofCopyWith(1, 6, 7, 8))
        .containsExactly(
            "has write 6, which was said not to be done",
            "has write 7, which nobody had made",
            "has write 8, which nobody had made");
  }
}
