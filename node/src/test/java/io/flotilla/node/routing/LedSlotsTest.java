package io.flotilla.node.routing;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.SlotSet;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class LedSlotsTest {
  private static final long RETENTION = LedSlots.RETENTION.toNanos();
  private static final long MINUTE = Duration.ofMinutes(1).toNanos();

  private final LedSlots led = new LedSlots();

  private static SlotSet slots(int... numbers) {
    return SlotSet.of(IntStream.of(numbers));
  }

  @Test
  void eachLostSlotIsRememberedForTheRetention() {
    led.update(slots(1, 2, 3), SlotSet.NONE, 0);
    led.update(slots(1, 2), SlotSet.NONE, 0);
    led.update(slots(1), SlotSet.NONE, 10 * MINUTE);
    assertThat(led.recent(RETENTION)).isEqualTo(slots(1, 2, 3));
    assertThat(led.recent(RETENTION + 10 * MINUTE)).isEqualTo(slots(1, 2));
    assertThat(led.recent(RETENTION + 12 * MINUTE)).isEqualTo(slots(1));
  }

  @Test
  void nodeThatLeadsNothingForgetsNothing() {
    led.update(slots(1, 2), SlotSet.NONE, 0);
    led.update(slots(1), SlotSet.NONE, 0);
    led.update(SlotSet.NONE, SlotSet.NONE, MINUTE);
    assertThat(led.recent(9 * RETENTION)).isEqualTo(slots(1, 2));
    led.update(slots(3), SlotSet.NONE, 9 * RETENTION);
    assertThat(led.recent(9 * RETENTION)).isEqualTo(slots(3));
  }

  @Test
  void slotsThatWereLostWithoutKeysAreForgotten() {
    led.update(slots(1, 2, 3), SlotSet.NONE, 0);
    led.update(slots(1), slots(1, 2), 0);
    assertThat(led.recent(0)).isEqualTo(slots(1, 3));
  }
}
