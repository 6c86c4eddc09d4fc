package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** A failing seed with ten thousand draws is useful only if the relevant draws can be isolated. */
final class ShrinkerTest {
  private static int[][] segments(Random random, int count) {
    int[][] segments = new int[count][];
    Arrays.setAll(segments, i -> random.ints(1 + random.nextInt(4), 10, 1000).toArray());
    return segments;
  }

  private static boolean contains(int[][] tape, int draw) {
    return Arrays.stream(tape).flatMapToInt(Arrays::stream).anyMatch(d -> d == draw);
  }

  @Test
  void keepsOnlyRelevantSegments() {
    int[][] tape = segments(new Random(1), 5000);
    tape[1234] = new int[] {7};
    tape[4321] = new int[] {9, 1};
    int[][] shrunk = new Shrinker(t -> contains(t, 7) && contains(t, 9), 2000).shrink(tape);
    assertThat(shrunk).isDeepEqualTo(new int[][] {{7}, {9, 1}});
  }

  @Test
  void zeroesSegmentsThatCannotBeRemoved() {
    int[][] shrunk = new Shrinker(t -> t.length >= 200, 5000).shrink(segments(new Random(2), 300));
    assertThat(shrunk.length).isEqualTo(200);
    assertThat(Arrays.stream(shrunk).flatMapToInt(Arrays::stream).distinct()).containsExactly(0);
  }

  @Test
  void stopsAfterMaxTries() {
    int[][] tape = segments(new Random(3), 1000);
    assertThat(new Shrinker(t -> t.length == 1000, 10).shrink(tape).length).isEqualTo(1000);
  }

  @Test
  void tapeReplaysRecordedDraws() {
    Tape recorded = Tape.recording(3);
    long[] first = recorded.longs(20).toArray();
    recorded.step();
    long[] second = recorded.longs(20).toArray();
    Tape played = Tape.playing(recorded.drawn());
    assertThat(played.longs(20).toArray()).isEqualTo(first);
    assertThat(played.isExhausted()).isFalse();
    played.step();
    assertThat(played.longs(20).toArray()).isEqualTo(second);
    assertThat(played.isExhausted()).isTrue();
  }

  @Test
  void drawCountOfOneStepDoesNotAffectLaterSteps() {
    Tape recorded = Tape.recording(4);
    assertThat(recorded.longs(20)).hasSize(20);
    recorded.step();
    long[] second = recorded.longs(20).toArray();
    for (int drawn : new int[] {0, 5, 30}) {
      Tape played = Tape.playing(recorded.drawn());
      assertThat(played.longs(drawn)).hasSize(drawn);
      played.step();
      assertThat(played.longs(20).toArray()).as("after %s draws", drawn).isEqualTo(second);
    }
  }

  @Test
  void tapeDrawsUniformly() {
    int[] counts = new int[7];
    Tape tape = Tape.recording(5);
    for (int i = 0; i < 70_000; i++) {
      counts[tape.nextInt(7)]++;
    }
    for (int count : counts) {
      assertThat(count).isBetween(9_500, 10_500);
    }
  }
}
