package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.datatypes.Value;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Payload of DUMP and RESTORE: one value, the RDB version and a checksum.
 *
 * <pre>
 *   type:u8 value | version:u16 | crc64 of the preceding bytes      numbers little-endian
 * </pre>
 *
 * <p>Writes the lowest {@link RdbVersion} that supports the value. Reads the {@link
 * PayloadFormats}, by default the newest.
 */
public final class DumpPayload {
  private static final int VERSION_OF_REDIS_7_2 = 11;
  private static final int VERSION_BYTES = 2;
  private static final int FOOTER_BYTES = VERSION_BYTES + Long.BYTES;

  private DumpPayload() {}

  /** Serializes a value for a shard at any feature level. */
  public static byte[] of(Value value) {
    return of(
        value,
        /* packsIntegers= */ false,
        /* keepsActiveTimes= */ true,
        ListpackDialect.PADDED,
        bytes -> {});
  }

  /**
   * Serializes a value in chunks that are joined at the end.
   *
   * @param keepsActiveTimes whether a stream may need Redis 7.2 for its {@link ConsumerTimes}
   * @param beforeChunk receives the length of each chunk before it is stored, and may throw
   */
  public static byte[] of(
      Value value,
      boolean packsIntegers,
      boolean keepsActiveTimes,
      ListpackDialect dialect,
      LongConsumer beforeChunk) {
    Chunks chunks = new Chunks(beforeChunk);
    RdbWriter writer = new RdbWriter(new ByteSink(256), chunks);
    writer.packsIntegers = packsIntegers;
    writer.dialect = dialect;
    writer.keepsActiveTimes = keepsActiveTimes;
    int leastVersion = writer.write(value) == RdbType.STREAM_3 ? VERSION_OF_REDIS_7_2 : 0;
    writer.littleEndian(Math.max(leastVersion, dialect.version(value).number), VERSION_BYTES);
    writer.flush();
    int length = Math.toIntExact(chunks.length);
    ByteBuffer payload =
        ByteBuffer.allocate(Math.addExact(length, Long.BYTES)).order(ByteOrder.LITTLE_ENDIAN);
    chunks.writers.forEach(each -> each.accept(payload));
    return payload.putLong(Crc64.update(0, payload.array(), 0, length)).array();
  }

  /**
   * The chunks of a payload. A long string is one chunk, whatever its layout, and is not copied.
   */
  private static final class Chunks implements RdbSink {
    final List<Consumer<ByteBuffer>> writers = new ArrayList<>();
    final LongConsumer beforeChunk;
    long length;

    Chunks(LongConsumer beforeChunk) {
      this.beforeChunk = beforeChunk;
    }

    @Override
    public void write(byte[] bytes, int from, int count) {
      beforeChunk.accept(count);
      length += count;
      byte[] copy = Arrays.copyOfRange(bytes, from, from + count);
      writers.add(payload -> payload.put(copy));
    }

    @Override
    public void write(StringValue string) {
      beforeChunk.accept(string.length());
      length += string.length();
      writers.add(payload -> string.forEachRun(0, string.length(), payload::put));
    }
  }

  /**
   * Returns the payload of a value that was just read, from its original bytes, or null if it must
   * be serialized. Only types that every feature level reads exactly as in a file are copied.
   */
  static byte @Nullable [] ofMarked(RdbSource source, int type, Value value) {
    boolean copyable =
        switch (type) {
          case RdbType.STRING,
              RdbType.LIST_QUICKLIST_2,
              RdbType.SET_INTSET,
              RdbType.SORTED_SET_LISTPACK,
              RdbType.HASH_LISTPACK ->
              type == RdbWriter.type(value);
          default -> false;
        };
    byte[] payload = copyable ? source.copyMarked(1, FOOTER_BYTES) : null;
    if (payload != null
        && type != RdbType.STRING
        && payload.length > ListpackDialect.MIN_AMBIGUOUS_BYTES) {
      return null; // It may have an unpadded element.
    }
    if (payload != null) {
      payload[0] = (byte) type;
      payload[payload.length - FOOTER_BYTES] = (byte) RdbVersion.REDIS_7_0.number;
      int crcAt = payload.length - Long.BYTES;
      ByteBuffer.wrap(payload)
          .order(ByteOrder.LITTLE_ENDIAN)
          .putLong(crcAt, Crc64.update(0, payload, 0, crcAt));
    }
    return payload;
  }

  /** Builds the FUNCTION DUMP payload, which holds function library sources instead of a value. */
  public static byte[] ofLibraries(List<byte[]> sources) {
    ByteSink sink = new ByteSink(256);
    RdbWriter writer = new RdbWriter(sink);
    for (byte[] text : sources) {
      sink.u8(RdbFile.FUNCTION);
      writer.string(text);
    }
    writer.littleEndian(RdbVersion.REDIS_7_0.number, VERSION_BYTES);
    writer.littleEndian(Crc64.update(0, sink.array(), 0, sink.size()), Long.BYTES);
    return sink.toByteArray();
  }

  /**
   * Returns the function library sources from a payload that passed {@link #hasValidFooter}.
   *
   * @throws CorruptException if it contains anything else
   */
  public static List<byte[]> libraries(byte[] payload) {
    return libraries(payload, RestoreMeter.UNLIMITED);
  }

  /** The same with a meter, which gets each source's length before the source is expanded. */
  public static List<byte[]> libraries(byte[] payload, RestoreMeter meter) {
    int length = payload.length - FOOTER_BYTES;
    RdbSource source = new RdbSource(payload, 0, length);
    source.meter = meter;
    List<byte[]> sources = new ArrayList<>();
    while (source.position() < length) {
      if (source.u8() != RdbFile.FUNCTION) {
        throw new CorruptException("given type is not a function");
      }
      sources.add(source.string());
    }
    return sources;
  }

  /** Whether a payload that passed {@link #hasValidFooter} holds a string. */
  public static boolean isString(byte[] payload) {
    return payload[0] == RdbType.STRING;
  }

  /** Whether a payload that passed {@link #hasValidFooter} holds a stream. */
  public static boolean isStream(byte[] payload) {
    return switch (RdbType.of(payload[0] & 0xff, version(payload, payload.length))) {
      case RdbType.STREAM, RdbType.STREAM_2, RdbType.STREAM_3, RdbType.STREAM_4, RdbType.STREAM_5 ->
          true;
      default -> false;
    };
  }

  /** Whether a payload has a valid checksum. */
  public static boolean hasValidFooter(byte[] payload) {
    return hasValidFooter(payload, PayloadFormats.ANY_VERSION);
  }

  /** Whether a payload has a version of these formats and a valid checksum. */
  public static boolean hasValidFooter(byte[] payload, PayloadFormats formats) {
    return hasValidFooter(payload, payload.length, formats, /* checksumOptional= */ false);
  }

  /**
   * The same for a payload in the first bytes of an array.
   *
   * @param checksumOptional whether 0 means that the payload has no checksum, as in Redis 8.8
   */
  public static boolean hasValidFooter(
      byte[] payload, int length, PayloadFormats formats, boolean checksumOptional) {
    if (length < FOOTER_BYTES) {
      return false;
    }
    long crc = 0;
    for (int i = 1; i <= Long.BYTES; i++) {
      crc = (crc << Byte.SIZE) | (payload[length - i] & 0xff);
    }
    return formats.hasVersion(version(payload, length))
        && ((checksumOptional && crc == 0)
            || crc == Crc64.update(0, payload, 0, length - Long.BYTES));
  }

  private static int version(byte[] payload, int length) {
    int at = length - FOOTER_BYTES;
    return (payload[at] & 0xff) | (payload[at + 1] & 0xff) << Byte.SIZE;
  }

  /**
   * Checks that the value in a payload that passed {@link #hasValidFooter} is not of a type that
   * Redis has and Flotilla lacks, given these module types.
   *
   * @throws UnsupportedValueException if it is
   * @throws CorruptException if the payload ends before its type is known
   */
  public static void checkSupported(byte[] payload, int length, List<ModuleType> modules) {
    RdbSource source = new RdbSource(payload, 0, length - FOOTER_BYTES);
    switch (RdbType.of(source.u8(), version(payload, length))) {
      case RdbType.ARRAY -> throw new UnsupportedValueException("an array");
      case RdbType.MODULE_2 -> ModuleFormat.type(source.length(), modules);
      default -> {}
    }
  }

  /** Whether a payload that passed {@link #hasValidFooter} holds a module value. */
  public static boolean isModuleValue(byte[] payload) {
    return payload[0] == RdbType.MODULE_2;
  }

  /** Whether a payload holds one of these module types in an encoding that the type cannot read. */
  public static boolean hasUnknownModuleVersion(byte[] payload, List<ModuleType> modules) {
    if (!isModuleValue(payload)) {
      return false;
    }
    long id = new RdbSource(payload, 1, payload.length - 1).length();
    return modules.stream()
        .anyMatch(type ->
            type.dataType().toString().equals(ModuleFormat.name(id))
                && !type.readsRdbVersion(ModuleFormat.version(id)));
  }

  /**
   * Result of deserializing a payload.
   *
   * @param value the value
   * @param expandedBytes the bytes added by decompressing strings
   */
  public record Restored(Value value, long expandedBytes) {}

  /**
   * Deserializes a payload that passed {@link #hasValidFooter}.
   *
   * @throws CorruptException if it does not hold a valid value
   */
  public static Restored restore(byte[] payload, SipHash hash, EncodingLimits limits) {
    return restore(
        payload,
        payload.length,
        PayloadFormats.ANY_VERSION,
        List.of(),
        hash,
        limits,
        RestoreMeter.UNLIMITED);
  }

  /**
   * Deserializes a payload of these formats and module types, in the first bytes of an array,
   * within the limits of a meter.
   *
   * @throws UnsupportedValueException if it holds a value that they cannot represent
   */
  public static Restored restore(
      byte[] payload,
      int length,
      PayloadFormats formats,
      List<ModuleType> modules,
      SipHash hash,
      EncodingLimits limits,
      RestoreMeter meter) {
    RdbSource source = new RdbSource(payload, 0, length - FOOTER_BYTES);
    source.meter = meter;
    source.maxStringBytes = formats.maxStringBytes();
    source.producerOrder = formats.producerOrder();
    source.acceptsUnpadded = formats == PayloadFormats.ANY_VERSION;
    int type = RdbType.of(source.u8(), version(payload, length));
    if (!formats.hasType(type)) {
      throw RdbReader.unknown(type);
    }
    ForeignType foreign = ForeignType.of(type);
    if (foreign != null) {
      throw new UnsupportedValueException(foreign.description);
    }
    Value value =
        type == RdbType.MODULE_2 && !modules.isEmpty()
            ? new ModuleFieldReader(source).read(modules, hash)
            : new RdbReader(source, hash, limits, RdbValidationErrors.throwing()).read(type);
    return new Restored(value, source.expanded());
  }
}
