package io.flotilla.node.server;

import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.routing.LedSlots;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.BitSet;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the {@link LedSlots} across a restart, as a bitmap and its CRC-32C. It needs no fsync,
 * because a damaged file stands for all slots, which only makes SCAN repeat keys.
 */
final class LedSlotsFile {
  private static final Logger log = LoggerFactory.getLogger(LedSlotsFile.class);

  private static final int BITMAP_BYTES = HashSlot.COUNT / Byte.SIZE;

  private final Path file;
  private final LedSlots slots;
  private SlotSet stored;

  /** Adds the stored slots to those of this process. */
  LedSlotsFile(Path file, LedSlots slots) {
    this.file = file;
    this.slots = slots;
    this.stored = read(file);
    slots.addLost(stored, System.nanoTime());
  }

  private static SlotSet read(Path file) {
    try {
      byte[] content = Files.readAllBytes(file);
      SlotSet slots = SlotSet.of(BitSet.valueOf(Arrays.copyOf(content, BITMAP_BYTES)).stream());
      return Arrays.equals(content, encode(slots)) ? slots : SlotSet.ALL;
    } catch (NoSuchFileException absent) {
      return SlotSet.NONE;
    } catch (IOException unreadable) {
      return SlotSet.ALL;
    }
  }

  private static byte[] encode(SlotSet slots) {
    BitSet bits = new BitSet();
    slots.stream().forEach(bits::set);
    byte[] bitmap = Arrays.copyOf(bits.toByteArray(), BITMAP_BYTES);
    CRC32C checksum = new CRC32C();
    checksum.update(bitmap);
    return ByteBuffer.allocate(BITMAP_BYTES + Integer.BYTES)
        .put(bitmap)
        .putInt((int) checksum.getValue())
        .array();
  }

  /** Passes the file, if it exists, and what it should contain. */
  synchronized void scrub(DataDirectory.ContentCheck check) throws IOException {
    if (Files.exists(file)) {
      check.check(file, encode(stored));
    }
  }

  /** Writes the file if the slots have changed. Called periodically. */
  synchronized void save() {
    SlotSet recent = slots.recent(System.nanoTime());
    if (!recent.equals(stored)) {
      try {
        Path temporary = file.resolveSibling(file.getFileName() + ".tmp");
        Files.move(Files.write(temporary, encode(recent)), file, StandardCopyOption.ATOMIC_MOVE);
        stored = recent;
      } catch (IOException e) {
        log.debug("cannot write the slots that this node has led; retrying later", e);
      }
    }
  }
}
