package io.flotilla.node.training;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;

/**
 * Pipelined commands, encoded once. In an argument, {@code #} is a digit that is chosen again for
 * each request. An argument such as {@code @64} stands for that many letters. Not thread-safe.
 */
final class RequestTemplate {
  private final SplittableRandom random = new SplittableRandom();
  private final ByteBuffer encoded;
  private final int[] digitOffsets;

  RequestTemplate(List<List<String>> commands) {
    StringBuilder text = new StringBuilder();
    for (List<String> command : commands) {
      text.append('*').append(command.size()).append("\r\n");
      for (String argument : command) {
        String value =
            argument.startsWith("@") ? letters(Integer.parseInt(argument.substring(1))) : argument;
        text.append('$').append(value.length()).append("\r\n").append(value).append("\r\n");
      }
    }
    byte[] bytes = text.toString().getBytes(StandardCharsets.US_ASCII);
    digitOffsets = IntStream.range(0, bytes.length).filter(i -> bytes[i] == '#').toArray();
    encoded = ByteBuffer.allocateDirect(bytes.length).put(bytes);
  }

  private String letters(int count) {
    return new String(random.ints(count, 'a', 'z' + 1).toArray(), 0, count);
  }

  /** Returns the next request, which is valid until the next call. */
  ByteBuffer next() {
    for (int offset : digitOffsets) {
      encoded.put(offset, (byte) ('0' + random.nextInt(10)));
    }
    return encoded.clear();
  }
}
