package io.flotilla.node.pubsub;

import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;

/**
 * The wire format of Pub/Sub between nodes. All numbers are big-endian.
 *
 * <pre>
 *   publisher ─▶ PUBLISH_ASK      := incarnation:u64
 *             ◀─ PUBLISH_STANDING := incarnation:u64 next:u64 listening:u64
 *             ─▶ PUBLISH          := incarnation:u64 first:u64 loss:u8 part*
 *             ◀─ PUBLISH_HEARD    := incarnation:u64 next:u64
 *   part    := length:u32 flags:u8 bytes         1: first part of a message, 2: last part
 *   message := mark:i32? length:u32 channel payload   a mark is negative; from feature level 3 on
 * </pre>
 *
 * <p>{@code incarnation} identifies the publisher's process, {@code next} is the number of the
 * first part not yet received, and {@code listening} is how many nanoseconds the receiver has had
 * subscribers.
 */
final class PubSubPeerFrames {
  /** Flag for the first part of a message. */
  static final int BEGINS = 1;

  /** Flag for the last part of a message. */
  static final int ENDS = 2;

  /** No further part is added to a frame of this size. */
  private static final int FULL_BYTES = MessageLog.PART_BYTES;

  private static final int HEADER_BYTES = 2 * Long.BYTES + 1;
  private static final int PART_HEADER_BYTES = Integer.BYTES + 1;

  /** The kinds of message that {@link PlainRelay} sends. */
  enum Relayed {
    KEYSPACE_EVENT(-1),
    SHARD_MESSAGE(-2),
    EVENTS_LOST(-3);

    private final int mark;

    Relayed(int mark) {
      this.mark = mark;
    }
  }

  private PubSubPeerFrames() {}

  /** Encodes a sequence of numbers. */
  static byte[] numbers(long... numbers) {
    ByteBuffer frame = ByteBuffer.allocate(numbers.length * Long.BYTES);
    for (long each : numbers) {
      frame.putLong(each);
    }
    return frame.array();
  }

  /** Encodes a message as it is stored in the log. */
  static byte[] message(byte[] channel, byte[] payload) {
    return ByteBuffer.allocate(Integer.BYTES + channel.length + payload.length)
        .putInt(channel.length)
        .put(channel)
        .put(payload)
        .array();
  }

  /** Like {@link #message}, with a mark. */
  static byte[] relayed(Relayed kind, byte[] channel, byte[] payload) {
    return ByteBuffer.allocate(2 * Integer.BYTES + channel.length + payload.length)
        .putInt(kind.mark)
        .putInt(channel.length)
        .put(channel)
        .put(payload)
        .array();
  }

  /** Whether an encoded message is a relayed keyspace notification. */
  static boolean isKeyspaceEvent(byte[] message) {
    return ByteBuffer.wrap(message).getInt() == Relayed.KEYSPACE_EVENT.mark;
  }

  /** Decodes a received message and delivers it locally. */
  static void deliver(byte[] message, NodeId from, PubSubBroker broker) {
    ByteBuffer in = ByteBuffer.wrap(message);
    int mark = in.getInt(0) < 0 ? in.getInt() : 0;
    byte[] channel = bytes(in, in.getInt());
    byte[] payload = bytes(in, in.remaining());
    if (mark == 0) {
      broker.publish(channel, payload, Audience.ALL, from);
    } else if (mark == Relayed.KEYSPACE_EVENT.mark) {
      broker.publish(channel, payload, Audience.PLAIN, from);
    } else if (mark == Relayed.SHARD_MESSAGE.mark) {
      broker.publishInShard(channel, payload, from);
    } else if (mark == Relayed.EVENTS_LOST.mark) {
      broker.onMessagesLost(Loss.KEYSPACE_EVENTS);
    } else {
      throw new IllegalArgumentException("message has the unknown mark " + mark);
    }
  }

  /** Reads the given number of bytes. */
  static byte[] bytes(ByteBuffer in, int length) {
    if (length < 0 || length > in.remaining()) {
      throw new IllegalArgumentException(
          length + " bytes declared, but only " + in.remaining() + " remain");
    }
    byte[] bytes = new byte[length];
    in.get(bytes);
    return bytes;
  }

  /**
   * A frame of messages.
   *
   * @param first the number of its first part
   * @param end the number after its last part
   * @param loss what it reports as lost
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Published(long first, long end, Loss loss, byte[] bytes) {}

  /** Builds a frame with as many consecutive parts as fit, starting at {@code first}. */
  static Published published(long incarnation, MessageLog log, long first, Loss loss) {
    int bytes = HEADER_BYTES;
    long end = first;
    while (end < log.end() && log.firstFrom(end) == end && bytes < FULL_BYTES) {
      bytes += PART_HEADER_BYTES + log.part(end++).bytes().length;
    }
    ByteBuffer frame = ByteBuffer.allocate(bytes);
    frame.putLong(incarnation).putLong(first).put((byte) loss.wireValue);
    for (long number = first; number < end; number++) {
      MessageLog.Part part = log.part(number);
      int flags = (part.begins() ? BEGINS : 0) | (part.ends() ? ENDS : 0);
      frame.putInt(part.bytes().length).put((byte) flags).put(part.bytes());
    }
    return new Published(first, end, loss, frame.array());
  }
}
