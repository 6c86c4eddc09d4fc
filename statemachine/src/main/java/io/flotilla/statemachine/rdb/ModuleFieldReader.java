package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.ModuleReader;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import java.util.List;

/**
 * Reads the fields of one value in the {@link ModuleFormat}. The opcodes delimit them, so a file
 * can be read on after a value that its type rejects.
 */
final class ModuleFieldReader implements ModuleReader {
  private final RdbSource source;
  private boolean ended;

  /** Stays true if the source fails, after which the value's end is unknown. */
  private boolean withinField;

  ModuleFieldReader(RdbSource source) {
    this.source = source;
  }

  /**
   * Reads the ID and all fields.
   *
   * @throws CorruptException if the value is invalid
   * @throws UnsupportedValueException if none of these types can represent it
   */
  ModuleValue read(List<ModuleType> types, SipHash hash) {
    withinField = true;
    long id = source.length();
    withinField = false;
    ModuleValue value = ModuleFormat.type(id, types).readRdb(this, ModuleFormat.version(id), hash);
    expect(ModuleFormat.END);
    return value;
  }

  /** Whether {@link #skipRest} can find the value's end after a failure. */
  boolean isBetweenFields() {
    return !withinField;
  }

  /** Skips the remaining fields. */
  void skipRest() {
    while (!ended) {
      skip(opcode());
    }
  }

  @Override
  public long readInteger() {
    expect(ModuleFormat.UNSIGNED);
    long value = source.length();
    withinField = false;
    return value;
  }

  @Override
  public double readDouble() {
    expect(ModuleFormat.DOUBLE);
    double value = source.score();
    withinField = false;
    return value;
  }

  @Override
  public byte[] readString() {
    expect(ModuleFormat.STRING);
    byte[] value = source.string();
    withinField = false;
    return value;
  }

  @Override
  public void reserve(long bytes) {
    source.meter.stored(bytes);
  }

  @Override
  public void reserveCopy(long bytes) {
    source.meter.unpacked(bytes);
  }

  @Override
  public void work(long steps) {
    source.meter.work(steps);
  }

  private void expect(int expected) {
    int opcode = ended ? ModuleFormat.END : opcode();
    if (opcode != expected) {
      skip(opcode);
      throw new CorruptException("module field has opcode " + opcode + " instead of " + expected);
    }
  }

  private int opcode() {
    withinField = true;
    long opcode = source.length();
    if (opcode < ModuleFormat.END || opcode > ModuleFormat.STRING) {
      throw new UnknownFormatException("unknown module opcode " + opcode);
    }
    ended = opcode == ModuleFormat.END;
    return (int) opcode;
  }

  private void skip(int opcode) {
    switch (opcode) {
      case ModuleFormat.END -> {}
      case ModuleFormat.SIGNED, ModuleFormat.UNSIGNED -> source.length();
      case ModuleFormat.FLOAT -> source.raw(Float.BYTES);
      case ModuleFormat.DOUBLE -> source.raw(Double.BYTES);
      default -> source.string();
    }
    withinField = false;
  }
}
