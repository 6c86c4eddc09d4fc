package io.flotilla.statemachine.modules.sketch;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.RedisModule;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** The part of a {@link ModuleType} that all probabilistic types share. */
public abstract class SketchType implements ModuleType {
  /** The limit on a stored count, far below the point where incrementing it could overflow. */
  private static final long MAX_COUNT = 1L << 62;

  private final int snapshotTag;
  private final int rdbVersion;

  /** Creates a type that reads and writes one RDB encoding version. */
  protected SketchType(int snapshotTag, int rdbVersion) {
    this.snapshotTag = snapshotTag;
    this.rdbVersion = rdbVersion;
  }

  /** Throws {@link CorruptException}, which names the field, unless it is valid. */
  public static void require(boolean valid, String field) {
    if (!valid) {
      throw new CorruptException("invalid " + field);
    }
  }

  /** Returns a field that must be within these inclusive bounds. */
  public static int inRange(long value, int min, int max, String field) {
    require(value >= min && value <= max, field);
    return (int) value;
  }

  /** Returns a field that counts items or operations. */
  public static long count(long value, String field) {
    require(value >= 0 && value <= MAX_COUNT, field);
    return value;
  }

  /** Increments a count, but not beyond what {@link #count} accepts. */
  public static long increment(long count) {
    return Math.min(count + 1, MAX_COUNT);
  }

  /** Throws {@link UnsupportedValueException} if a value of this size is too large. */
  public static void requireSupportedSize(long bytes) {
    if (bytes > Sketch.MAX_BYTES) {
      throw new UnsupportedValueException("a filter or sketch of more than 256 MiB");
    }
  }

  /** Wraps a header, whose fields are little-endian. */
  public static ByteBuffer fields(byte[] header) {
    return ByteBuffer.wrap(header).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** Creates a value with this header, whose tables are yet to be decoded. */
  protected abstract Sketch allocate(byte[] header);

  @Override
  public Sketch decode(ByteSource source, SipHash hash) {
    Sketch sketch;
    try {
      sketch = allocate(source.block());
    } catch (UnsupportedValueException neverWritten) {
      throw new CorruptException("snapshot contains " + neverWritten.getMessage());
    }
    sketch.tables().forEach(table -> table.decode(source, sketch.usedBytes(table)));
    return sketch;
  }

  @Override
  public final RedisModule module() {
    return RedisModule.BLOOM;
  }

  @Override
  public final int featureLevel() {
    return FeatureLevel.PROBABILISTIC_TYPES;
  }

  @Override
  public final int snapshotTag() {
    return snapshotTag;
  }

  @Override
  public final int rdbVersion() {
    return rdbVersion;
  }

  @Override
  public final boolean readsRdbVersion(int version) {
    return version == rdbVersion;
  }
}
