package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.AclCategory.DANGEROUS;
import static io.flotilla.statemachine.command.AclCategory.KEYSPACE;
import static io.flotilla.statemachine.command.CommandFlag.ASKING;
import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.OW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Printable;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.rdb.ConsumerTimes;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.ListpackDialect;
import io.flotilla.statemachine.rdb.PayloadFormats;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** DUMP and RESTORE: exchange values with any Redis server in its serialization format. */
final class DumpRestoreCommands {
  /**
   * A payload is one array, built with exclusive access to the shard. From feature level 4, it can
   * hold the longest string.
   */
  private static final long LEVEL_3_MAX_DUMPED_BYTES = 256L << 20;

  /** The steps for encoding one element. */
  private static final int DUMP_STEPS = 2 * Meter.ELEMENT_STEPS;

  /** Bytes checksummed and copied per step. */
  private static final int CHECKED_BYTES_PER_STEP = 4;

  private static final String SYNTAX =
      " key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]";
  private static final Reply.Error BUSY =
      new Reply.Error("BUSYKEY Target key name already exists.");
  private static final Reply.Error NEGATIVE_TTL =
      new Reply.Error("ERR Invalid TTL value, must be >= 0");
  private static final Reply.Error IDLETIME =
      new Reply.Error("ERR Invalid IDLETIME value, must be >= 0");
  private static final Reply.Error FREQ =
      new Reply.Error("ERR Invalid FREQ value, must be >= 0 and <= 255");
  private static final Reply.Error BAD_VERSION_OR_CHECKSUM =
      new Reply.Error("ERR DUMP payload version or checksum are wrong");
  static final Reply.Error BAD_FORMAT = new Reply.Error("ERR Bad data format");
  private static final Reply.Error TOO_LARGE =
      new Reply.Error("ERR the value is too large to be dumped");

  static List<CommandSpec> specs() {
    return List.of(
        read("DUMP key", DumpRestoreCommands::dump)
            .summary("Serializes a key's value in Redis's DUMP format.")
            .since("2.6.0")
            .complexity("O(N) for a value of N elements")
            .tips("nondeterministic_output"),
        restore("RESTORE").since("2.6.0"));
  }

  /** Redis's group {@code server}. */
  static List<CommandSpec> serverSpecs() {
    return List.of(restore("RESTORE-ASKING").since("3.0.0").flags(ASKING).categories(KEYSPACE));
  }

  private static CommandSpec restore(String name) {
    return write(name + SYNTAX, DumpRestoreCommands::restore)
        .summary("Stores a DUMP payload under a key.")
        .complexity("O(N*log(N)) for a value of N elements")
        .flags(DENYOOM)
        .categories(DANGEROUS)
        .keyFlags(OW, UPDATE);
  }

  private DumpRestoreCommands() {}

  /**
   * {@code RESTORE key 0 payload IDMP}, which Redis does not have: adds the producers of a stream
   * payload to a stream. Unlike XIDMPRECORD, it restores counters, and messages of deleted entries.
   */
  private static Reply addProducers(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    StreamValue stream = context.modify(key, DataType.STREAM);
    if (stream == null
        || arguments.integer(2) != 0
        || !(value(context, key, arguments.at(3)) instanceof StreamValue source)) {
      throw new CommandException(
          "ERR IDMP needs an existing stream, a ttl of 0 and the payload of a stream");
    }
    StreamProducers more = source.producers();
    StreamProducers existing = stream.producers();
    if (more != null && existing != null) {
      existing.addAll(more, FeatureLevel.payloadFormats(context.featureLevel()).producerOrder());
    } else if (more != null) {
      stream.setProducers(more);
    }
    context.changedSilently(key, stream);
    return Reply.OK;
  }

  /**
   * {@code RESTORE key 0 payload CONSUMERS}, which Redis does not have: gives a stream's consumers
   * the times that they have in a stream payload.
   */
  private static Reply setConsumerTimes(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    StreamValue stream = context.modify(key, DataType.STREAM);
    if (stream == null
        || arguments.integer(2) != 0
        || !(value(context, key, arguments.at(3)) instanceof StreamValue source)) {
      throw new CommandException(
          "ERR CONSUMERS needs an existing stream, a ttl of 0 and the payload of a stream");
    }
    ConsumerTimes.copy(source, stream);
    context.changedSilently(key, stream);
    return Reply.OK;
  }

  /**
   * {@code RESTORE key 0 "" STAGED}, which Redis does not have: replaces a string that holds a DUMP
   * payload with the payload's value. An import sends a large module value in parts this way,
   * because no client command can build one.
   */
  private static Reply restoreStaged(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    StringValue staged = context.read(key, DataType.STRING);
    if (staged == null || arguments.integer(2) != 0 || arguments.at(3).length != 0) {
      throw new CommandException(
          "ERR STAGED needs an existing string, a ttl of 0 and an empty payload");
    }
    Meter meter = context.meter();
    if (staged.length() / CHECKED_BYTES_PER_STEP > meter.stepsLeft()) {
      throw CommandException.ofLimit(meter.tooMuchWork());
    }
    meter.store(staged.length()); // for the fields that are copied out while it is decoded
    // Only the checksum shows that no part is missing.
    Value value =
        value(context, key, staged.array(), staged.length(), /* checksumOptional= */ false);
    context.put(key, value, context.expiresAtMillis(key), NotificationClass.GENERIC, "restore");
    return Reply.OK;
  }

  private static Reply dump(ReadContext context, Arguments arguments) {
    Value value = context.readAny(arguments.at(1));
    if (value == null) {
      return Reply.NIL;
    }
    long maxBytes = Math.max(LEVEL_3_MAX_DUMPED_BYTES, context.maxStringLength());
    if (value.bytesUpTo(maxBytes) > maxBytes) {
      throw CommandException.ofLimit(TOO_LARGE);
    }
    Meter meter = context.meter();
    meter.work(value.weight() * DUMP_STEPS + value.footprint() / CHECKED_BYTES_PER_STEP);
    return Reply.bulk(
        DumpPayload.of(
            value,
            context.featureLevel() >= FeatureLevel.REDIS_8_ENCODINGS,
            context.featureLevel() >= FeatureLevel.CONSUMER_TIMES,
            context.featureLevel() >= FeatureLevel.NEWER_PAYLOADS
                ? ListpackDialect.UNPADDED_STREAMS
                : ListpackDialect.PADDED,
            chunkBytes -> {
              meter.scratch(chunkBytes);
              meter.reply(1, chunkBytes);
            }));
  }

  private static Reply restore(WriteContext context, Arguments arguments) {
    if (arguments.count() == 5
        && arguments.is(4, "APPEND")
        && context.featureLevel() >= FeatureLevel.RESTORE_APPEND) {
      return StreamAppend.run(context, arguments);
    }
    if (arguments.count() == 5
        && arguments.is(4, "IDMP")
        && context.featureLevel() >= FeatureLevel.REDIS_8) {
      return addProducers(context, arguments);
    }
    if (arguments.count() == 5
        && arguments.is(4, "CONSUMERS")
        && context.featureLevel() >= FeatureLevel.CONSUMER_TIMES) {
      return setConsumerTimes(context, arguments);
    }
    if (arguments.count() == 5
        && arguments.is(4, "STAGED")
        && context.featureLevel() >= FeatureLevel.RESTORE_STAGED) {
      return restoreStaged(context, arguments);
    }
    boolean replace = false;
    boolean absolute = false;
    long idle = -1;
    long frequency = -1;
    for (int i = 4; i < arguments.count(); i++) {
      boolean more = i + 1 < arguments.count();
      if (arguments.is(i, "REPLACE")) {
        replace = true;
      } else if (arguments.is(i, "ABSTTL")) {
        absolute = true;
      } else if (more && frequency < 0 && arguments.is(i, "IDLETIME")) {
        idle = arguments.integer(++i);
        if (idle < 0) {
          throw new CommandException(IDLETIME);
        }
      } else if (more && idle < 0 && arguments.is(i, "FREQ")) {
        frequency = arguments.integer(++i);
        if (frequency < 0 || frequency > 255) {
          throw new CommandException(FREQ);
        }
      } else {
        throw arguments.syntaxError();
      }
    }
    byte[] key = arguments.at(1);
    if (!replace && context.exists(key)) {
      throw new CommandException(BUSY);
    }
    long ttl = arguments.integer(2);
    if (ttl < 0) {
      throw new CommandException(NEGATIVE_TTL);
    }
    Value value = value(context, key, arguments.at(3));
    long expiresAtMillis = Expirable.NEVER;
    if (ttl > 0) {
      expiresAtMillis = absolute ? ttl : ttl + context.nowMillis();
      if (expiresAtMillis <= context.nowMillis()) {
        context.remove(key);
        return Reply.OK;
      }
    }
    context.recreate(
        key,
        value,
        expiresAtMillis,
        () -> context.notifyEvent(NotificationClass.GENERIC, "restore", key));
    context.keyspace().setAccessStats(key, idle, (int) frequency);
    return Reply.OK;
  }

  private static Value value(WriteContext context, byte[] key, byte[] payload) {
    boolean checksumOptional = context.featureLevel() >= FeatureLevel.OPTIONAL_CHECKSUMS;
    return value(context, key, payload, payload.length, checksumOptional);
  }

  private static Value value(
      WriteContext context, byte[] key, byte[] payload, int length, boolean checksumOptional) {
    boolean isRedis8 = context.featureLevel() >= FeatureLevel.REDIS_8;
    PayloadFormats formats = FeatureLevel.payloadFormats(context.featureLevel());
    context.meter().worked(length / CHECKED_BYTES_PER_STEP);
    if (!DumpPayload.hasValidFooter(payload, length, formats, checksumOptional)) {
      throw new CommandException(BAD_VERSION_OR_CHECKSUM);
    }
    RestoreReservation reservation =
        new RestoreReservation(
            context.meter(),
            context.featureLevel() >= FeatureLevel.LONGER_STRINGS && DumpPayload.isString(payload));
    List<ModuleType> modules =
        DumpPayload.isModuleValue(payload) ? ModuleTypes.at(context.featureLevel()) : List.of();
    DumpPayload.Restored restored;
    try {
      if (isRedis8) {
        DumpPayload.checkSupported(payload, length, modules);
      }
      restored =
          DumpPayload.restore(
              payload, length, formats, modules, context.hash(), context.limits(), reservation);
    } catch (UnsupportedValueException unsupported) {
      throw new CommandException(
          "ERR Bad data format: the payload for key "
              + Printable.quoted(key)
              + " holds "
              + unsupported.getMessage()
              + ", which Flotilla does not support. Leave this key out, or convert it on the"
              + " source server");
    } catch (CorruptException corrupt) {
      throw new CommandException(BAD_FORMAT);
    }
    reservation.complete(restored.value().footprint());
    context.pad(restored.expandedBytes());
    return restored.value();
  }
}
