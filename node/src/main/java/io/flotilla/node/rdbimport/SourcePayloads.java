package io.flotilla.node.rdbimport;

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
import io.flotilla.statemachine.rdb.RestoreMeter;
import java.util.List;

/** Decodes the DUMP payloads of another server, within a limit on memory. */
public final class SourcePayloads {
  /** A shard does not dump a larger value, so it could not be compared. */
  private static final int MAX_VALUE_BYTES = 256 << 20;

  /** Values are only passed through, so any hash key works. */
  private static final SipHash ANY_HASH = new SipHash(0, 0);

  private SourcePayloads() {}

  /** The maximum size of a payload, and of the strings that it expands to. */
  public static int maxBytes(ValueLimits limits) {
    return Math.min(MAX_VALUE_BYTES, limits.maxElementBytes());
  }

  /**
   * Returns the value in a payload.
   *
   * @throws CorruptException with the reason, if the cluster cannot store it
   */
  static Value decode(byte[] payload, ValueLimits limits, int featureLevel) {
    if (!DumpPayload.hasValidFooter(payload)) {
      throw new CorruptException("a DUMP payload with an unknown version or a wrong checksum");
    }
    List<ModuleType> modules = ModuleTypes.at(featureLevel);
    Value value;
    try {
      DumpPayload.checkSupported(payload, payload.length, modules);
      value =
          DumpPayload.restore(
                  payload,
                  payload.length,
                  FeatureLevel.payloadFormats(Math.max(featureLevel, FeatureLevel.REDIS_8)),
                  modules,
                  ANY_HASH,
                  EncodingLimits.DEFAULT,
                  new SizeLimit(maxBytes(limits)))
              .value();
    } catch (UnsupportedValueException unsupported) {
      throw new CorruptException(unsupported.getMessage() + ", which Flotilla does not support");
    }
    if (limits.isTooLong(value, featureLevel)) {
      throw new CorruptException("an element that exceeds write.max-command-mebibytes");
    }
    if (value instanceof StreamValue stream && featureLevel < FeatureLevel.REDIS_8) {
      stream.dropRedis8State();
    }
    return value;
  }

  private static final class SizeLimit implements RestoreMeter {
    private final long maxBytes;
    private long storedBytes;

    SizeLimit(long maxBytes) {
      this.maxBytes = maxBytes;
    }

    @Override
    public void stored(long bytes) {
      storedBytes += bytes;
      if (storedBytes > maxBytes) {
        throw new CorruptException("a value larger than " + (maxBytes >> 20) + " MiB");
      }
    }

    @Override
    public void unpacked(long bytes) {}

    @Override
    public void repeated(long bytes, boolean storedAgain) {
      stored(storedAgain ? bytes : 0);
    }
  }
}
