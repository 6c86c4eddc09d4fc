package io.flotilla.node.rdbimport;

import io.flotilla.proto.follow.KeyName;
import io.flotilla.proto.follow.KeyProblem;
import io.flotilla.proto.follow.SourceValue;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.PayloadFormats;
import io.flotilla.statemachine.rdb.RestoreMeter;
import io.flotilla.statemachine.rdb.UnknownFormatException;
import java.util.ArrayList;
import java.util.List;

/** Decodes the DUMP payloads of another server, within a limit on memory. */
public final class SourcePayloads {
  /** A shard does not dump a larger value, so it could not be compared. */
  private static final int MAX_VALUE_BYTES = 256 << 20;

  /**
   * Each element of a compact hash, set or sorted set becomes an array. Servers search those
   * linearly, and by default convert them at a few hundred elements.
   */
  private static final int MAX_COMPACT_ELEMENTS = 1 << 21;

  /** Values are only passed through, so any hash key works. */
  private static final SipHash ANY_HASH = new SipHash(0, 0);

  private SourcePayloads() {}

  /** The maximum size of a payload, and of the strings that it expands to. */
  public static int maxBytes(ValueLimits limits) {
    return Math.min(MAX_VALUE_BYTES, limits.maxElementBytes());
  }

  /** The result of decoding a payload. */
  sealed interface Decoded {}

  /**
   * A value that the cluster can store.
   *
   * @param restorable whether RESTORE accepts the payload itself at the cluster's feature level
   */
  record Storable(Value value, boolean restorable) implements Decoded {}

  /**
   * A payload that the cluster cannot store.
   *
   * @param unreadable whether the cause is an unknown type, encoding or module version, or a wrong
   *     checksum
   */
  record Rejected(String reason, boolean unreadable) implements Decoded {
    KeyProblem.Builder problem(KeyName key) {
      return KeyProblem.newBuilder().setKey(key).setReason(reason).setUnreadable(unreadable);
    }
  }

  /** Returns a problem for each value that the cluster could not store. */
  public static List<KeyProblem> check(
      List<SourceValue> values, ValueLimits limits, int featureLevel) {
    List<KeyProblem> problems = new ArrayList<>();
    for (SourceValue source : values) {
      if (decode(source.getPayload().toByteArray(), limits, EncodingLimits.DEFAULT, featureLevel)
          instanceof Rejected rejected) {
        problems.add(rejected.problem(source.getKey()).build());
      }
    }
    return problems;
  }

  /** Decodes a payload by its type, whatever its version. */
  static Decoded decode(
      byte[] payload, ValueLimits limits, EncodingLimits encodings, int featureLevel) {
    PayloadFormats formats = FeatureLevel.payloadFormats(featureLevel);
    Decoded decoded = decode(payload, formats, limits, encodings, featureLevel);
    return decoded instanceof Rejected && formats != PayloadFormats.ANY_VERSION
        ? decode(payload, PayloadFormats.ANY_VERSION, limits, encodings, featureLevel)
        : decoded;
  }

  private static Decoded decode(
      byte[] payload,
      PayloadFormats formats,
      ValueLimits limits,
      EncodingLimits encodings,
      int featureLevel) {
    if (!DumpPayload.hasValidFooter(payload, formats)) {
      return new Rejected("a DUMP payload with a wrong checksum", true);
    }
    List<ModuleType> modules =
        DumpPayload.isModuleValue(payload) ? ModuleTypes.at(featureLevel) : List.of();
    boolean keepsArrays = !DumpPayload.isStream(payload) && !DumpPayload.isModuleValue(payload);
    SizeLimit size =
        new SizeLimit(maxBytes(limits), keepsArrays ? MAX_COMPACT_ELEMENTS : Long.MAX_VALUE);
    Value value;
    try {
      DumpPayload.checkSupported(payload, payload.length, modules);
      value =
          DumpPayload.restore(payload, payload.length, formats, modules, ANY_HASH, encodings, size)
              .value();
    } catch (UnsupportedValueException unsupported) {
      return new Rejected(
          unsupported.getMessage() + ", which Flotilla does not support",
          DumpPayload.hasUnknownModuleVersion(payload, modules));
    } catch (CorruptException corrupt) {
      return new Rejected(
          String.valueOf(corrupt.getMessage()), corrupt instanceof UnknownFormatException);
    }
    if (limits.isTooLong(value, featureLevel)) {
      return new Rejected("an element that exceeds write.max-command-mebibytes", false);
    }
    if (value instanceof StreamValue stream && featureLevel < FeatureLevel.REDIS_8) {
      stream.dropRedis8State();
    }
    return new Storable(value, formats == FeatureLevel.payloadFormats(featureLevel));
  }

  private static final class SizeLimit implements RestoreMeter {
    private final long maxBytes;
    private final long maxElements;
    private long storedBytes;
    private long elements;

    SizeLimit(long maxBytes, long maxElements) {
      this.maxBytes = maxBytes;
      this.maxElements = maxElements;
    }

    @Override
    public void stored(long bytes) {
      storedBytes += bytes;
      if (storedBytes > maxBytes) {
        throw new CorruptException("a value larger than " + (maxBytes >> 20) + " MiB");
      }
    }

    @Override
    public RestoreMeter forListpack(int bytes) {
      return bytes <= maxElements ? UNLIMITED : this;
    }

    @Override
    public void unpacked(long bytes) {
      if (++elements > maxElements) {
        throw new CorruptException(
            "a compact encoding with more than " + maxElements + " elements");
      }
    }

    @Override
    public void repeated(long bytes, boolean storedAgain) {
      stored(storedAgain ? bytes : 0);
    }
  }
}
