package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.routing.LedSlots;
import io.flotilla.statemachine.bytes.SlotSet;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LedSlotsFileTest {
  private static SlotSet load(Path file) {
    LedSlots slots = new LedSlots();
    var unused = new LedSlotsFile(file, slots);
    return slots.recent(System.nanoTime());
  }

  @Test
  void slotsSurviveARestartAndADamagedFileStandsForAll(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("node.slots");
    assertThat(load(file)).isEqualTo(SlotSet.NONE);

    SlotSet led = SlotSet.of(IntStream.of(0, 77, 16_383));
    LedSlots slots = new LedSlots();
    LedSlotsFile store = new LedSlotsFile(file, slots);
    slots.addLost(led, System.nanoTime());
    store.save();
    assertThat(load(file)).isEqualTo(led);

    byte[] content = Files.readAllBytes(file);
    content[0] = 0;
    assertThat(load(Files.write(file, content))).isEqualTo(SlotSet.ALL);
    assertThat(load(Files.write(file, new byte[0]))).isEqualTo(SlotSet.ALL);
  }
}
