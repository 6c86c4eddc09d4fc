package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Damages files in place, as a disk does. */
public final class BitFlips {
  private BitFlips() {}

  /** Inverts one bit, counted from the start of the file. */
  public static void flip(Path file, long bit) throws IOException {
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      ByteBuffer one = ByteBuffer.allocate(1);
      channel.read(one, bit / Byte.SIZE);
      one.put(0, (byte) (one.get(0) ^ (1 << (bit % Byte.SIZE))));
      channel.write(one.rewind(), bit / Byte.SIZE);
    }
  }

  /** Inverts the lowest bit of the last byte of this text, which the file must contain. */
  public static void flipIn(Path file, String text) throws IOException {
    int at = Files.readString(file, StandardCharsets.ISO_8859_1).indexOf(text);
    assertThat(at).as("offset of %s in %s", text, file).isNotNegative();
    flip(file, (at + text.length() - 1L) * Byte.SIZE);
  }
}
