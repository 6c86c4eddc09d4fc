package io.flotilla.node.heap;

import com.google.protobuf.ByteString;
import io.flotilla.proto.changes.Change;
import java.nio.ByteBuffer;
import java.util.function.LongUnaryOperator;

/**
 * The {@linkplain HeapSize#paddingOf padding} of a change record, which keeps the long arguments of
 * its commands in their original arrays.
 */
public final class ChangePadding {
  private ChangePadding() {}

  /** The heap that the change's arrays occupy beyond their lengths, in this JVM. */
  public static long of(Change change) {
    return of(change, HeapSize::paddingOf);
  }

  static long of(Change change, LongUnaryOperator paddingOfArray) {
    long bytes = of(change.getCommands(), paddingOfArray);
    for (ByteString commands : change.getPart().getCommandsList()) {
      bytes += of(commands, paddingOfArray);
    }
    return bytes;
  }

  private static long of(ByteString commands, LongUnaryOperator paddingOfArray) {
    return commands.size() < HeapSize.MIN_PADDED_BYTES
        ? 0
        : commands.asReadOnlyByteBufferList().stream()
            .mapToLong(ByteBuffer::remaining)
            .map(paddingOfArray)
            .sum();
  }
}
