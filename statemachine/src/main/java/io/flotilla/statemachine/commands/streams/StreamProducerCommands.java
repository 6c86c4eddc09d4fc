package io.flotilla.statemachine.commands.streams;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamListener;
import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** XCFGSET, XIDMPRECORD and the parts of XADD that maintain a stream's {@link StreamProducers}. */
final class StreamProducerCommands {
  /** Expired messages that one write removes: more than it adds, so that they do not pile up. */
  private static final int EXPIRED_PER_WRITE = 16;

  private static final Reply.Error NO_PARAMETER =
      new Reply.Error("ERR At least one parameter must be specified");
  private static final Reply.Error NO_PRODUCER =
      new Reply.Error("ERR producer ID must be non-empty");
  private static final Reply.Error NO_IID = new Reply.Error("ERR idempotent ID must be non-empty");
  private static final Reply.Error NO_ENTRY = new Reply.Error("ERR No such message in stream");
  private static final Reply.Error OTHER_ENTRY =
      new Reply.Error("ERR IID already exists for this producer with a different stream ID");

  static List<CommandSpec> specs() {
    return List.of(
        write(
                "XCFGSET key [IDMP-DURATION idmp-duration] [IDMP-MAXSIZE idmp-maxsize]",
                StreamProducerCommands::xcfgset)
            .summary("Sets how long, and how many, idempotent IDs a stream remembers.")
            .since("8.6.0")
            .level(FeatureLevel.REDIS_8)
            .complexity("O(1)")
            .flags(FAST),
        write("XIDMPRECORD key pid iid stream-id", StreamProducerCommands::xidmprecord)
            .summary("Records a producer's idempotent ID for an existing entry.")
            .since("8.6.2")
            .level(FeatureLevel.REDIS_8)
            .complexity("O(log(N)) for N entries and idempotent IDs")
            .flags(DENYOOM, FAST));
  }

  private StreamProducerCommands() {}

  // ---------------------------------------------------------------- shared helpers

  /** The stream's state, or else a new one with the default limits that is not yet the stream's. */
  static StreamProducers producersOf(ReadContext context, StreamValue stream) {
    StreamProducers producers = stream.producers();
    EncodingLimits limits = context.limits();
    return producers != null
        ? producers
        : new StreamProducers(limits.streamIdmpDuration(), limits.streamIdmpMaxSize());
  }

  /** The entry that a producer has already added with this idempotent ID, or null. */
  static @Nullable StreamId find(
      ReadContext context, StreamValue stream, byte[] producer, byte[] iid) {
    context.meter().worked(2 * StreamCosts.LOOKUP_STEPS);
    StreamProducers producers = stream.producers();
    return producers == null ? null : producers.find(producer, iid, context.nowMillis());
  }

  /** Reserves what {@link #record} may add: the state, a producer and a message. */
  static void reserveMessage(Meter meter) {
    meter.store(3 * StreamProducers.OVERHEAD_BYTES);
    meter.worked(StreamCosts.MESSAGE_STEPS);
  }

  /** Records a producer's message. */
  static void record(
      ReadContext context, StreamValue stream, byte[] producer, byte[] iid, StreamId id) {
    StreamProducers producers = producersOf(context, stream);
    producers.add(
        producer, iid, id, FeatureLevel.payloadFormats(context.featureLevel()).producerOrder());
    stream.setProducers(producers);
    StreamListener listener = stream.listener();
    if (listener != null) {
      listener.identified(producer, iid, id);
    }
  }

  /** Removes some of the stream's expired messages. */
  static void removeExpired(ReadContext context, StreamValue stream) {
    StreamProducers producers = stream.producers();
    if (producers != null) {
      long before = producers.footprint();
      long removed = producers.removeExpired(context.nowMillis(), EXPIRED_PER_WRITE);
      long freedBytes = before - producers.footprint();
      context
          .meter()
          .worked(removed * StreamCosts.MESSAGE_STEPS + freedBytes / Meter.BYTES_PER_STEP);
    }
  }

  // ---------------------------------------------------------------- commands

  private static StreamValue stream(WriteContext context, byte[] key) {
    StreamValue stream = context.modify(key, DataType.STREAM);
    if (stream == null) {
      throw new CommandException(RedisErrors.NO_SUCH_KEY);
    }
    return stream;
  }

  private static Reply xcfgset(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    StreamValue stream = stream(context, key);
    int duration = 0;
    int maxSize = 0;
    for (int i = 2; i < arguments.count(); i += 2) {
      boolean more = i + 1 < arguments.count();
      if (more && arguments.is(i, "IDMP-DURATION")) {
        int max = StreamProducers.MAX_DURATION_SECONDS;
        duration = limit(arguments, i + 1, "IDMP-DURATION", duration, max, "seconds");
      } else if (more && arguments.is(i, "IDMP-MAXSIZE")) {
        int max = StreamProducers.MAX_SIZE;
        maxSize = limit(arguments, i + 1, "IDMP-MAXSIZE", maxSize, max, "entries");
      } else {
        throw arguments.syntaxError();
      }
    }
    if (duration == 0 && maxSize == 0) {
      throw new CommandException(NO_PARAMETER);
    }
    context.meter().store(stream.producers() == null ? StreamProducers.OVERHEAD_BYTES : 0);
    StreamProducers producers = producersOf(context, stream);
    producers.configure(
        duration == 0 ? producers.durationSeconds() : duration,
        maxSize == 0 ? producers.maxSize() : maxSize);
    stream.setProducers(producers);
    context.changedSilently(key, stream);
    return Reply.OK;
  }

  /** Parses a limit whose value so far, {@code given}, must be 0. */
  private static int limit(
      Arguments arguments, int index, String name, int given, int max, String unit) {
    if (given != 0) {
      throw new CommandException("ERR " + name + " specified multiple times");
    }
    long value = arguments.integer(index);
    if (value < 1 || value > max) {
      throw new CommandException("ERR " + name + " must be between 1 and " + max + " " + unit);
    }
    return (int) value;
  }

  private static Reply xidmprecord(WriteContext context, Arguments arguments) {
    StreamId id = StreamIds.at(arguments, 4);
    byte[] producer = arguments.at(2);
    byte[] iid = arguments.at(3);
    if (producer.length == 0 || iid.length == 0) {
      throw new CommandException(producer.length == 0 ? NO_PRODUCER : NO_IID);
    }
    byte[] key = arguments.at(1);
    StreamValue stream = stream(context, key);
    context.meter().worked(StreamCosts.SEEK_STEPS);
    if (id.isZero() || !stream.contains(id)) {
      throw new CommandException(NO_ENTRY);
    }
    StreamId known = find(context, stream, producer, iid);
    if (known != null && !known.equals(id)) {
      throw new CommandException(OTHER_ENTRY);
    }
    if (known == null) {
      reserveMessage(context.meter());
      removeExpired(context, stream);
      record(context, stream, producer, iid, id);
      context.changedSilently(key, stream);
    }
    return Reply.OK;
  }
}
