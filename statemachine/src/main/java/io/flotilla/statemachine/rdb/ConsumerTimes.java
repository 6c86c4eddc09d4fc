package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import java.util.function.Consumer;

/**
 * Transfers the times of a stream's consumers where its own encoding lacks them: Redis 7.0's format
 * has no active time, and no command sets either time. They travel in DUMP payloads of streams that
 * have only groups and consumers.
 */
public final class ConsumerTimes {
  /** The name of the aux fields that precede such a stream in an RDB file. */
  static final String AUX_NAME = "flotilla-consumer-times";

  /** The footprint at which a payload ends. */
  private static final int PART_BYTES = 128 << 10;

  private ConsumerTimes() {}

  /** Whether Redis 7.0's format would change a consumer's active time. */
  static boolean needRedis72(StreamValue stream) {
    return stream.groups().stream()
        .flatMap(group -> group.consumers().stream())
        .anyMatch(each -> each.activeMillis() != each.seenMillis());
  }

  /** Writes the payloads for all consumers. */
  public static void write(StreamValue stream, Consumer<byte[]> payloads) {
    StreamValue part = StreamValue.empty();
    for (StreamGroup group : stream.groups()) {
      for (StreamConsumer consumer : group.consumers()) {
        StreamGroup copy = part.group(group.name());
        if (copy == null) {
          copy = part.addGroup(group.name(), StreamId.MIN, 0);
        }
        copy.addConsumer(consumer.name(), consumer.seenMillis())
            .markActive(consumer.activeMillis());
        if (part.footprint() >= PART_BYTES) {
          payloads.accept(DumpPayload.of(part));
          part = StreamValue.empty();
        }
      }
    }
    if (!part.groups().isEmpty()) {
      payloads.accept(DumpPayload.of(part));
    }
  }

  /** Sets the times of the consumers that the target shares with a decoded payload. */
  public static void copy(StreamValue source, StreamValue target) {
    for (StreamGroup group : source.groups()) {
      StreamGroup targetGroup = target.group(group.name());
      for (StreamConsumer consumer : group.consumers()) {
        StreamConsumer same = targetGroup == null ? null : targetGroup.consumer(consumer.name());
        if (same != null) {
          same.markSeen(consumer.seenMillis());
          same.markActive(consumer.activeMillis());
        }
      }
    }
  }
}
