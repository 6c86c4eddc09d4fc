package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.ModuleWriter;

/** Writes a module value in the {@link ModuleFormat}. */
final class ModuleFieldWriter implements ModuleWriter {
  private final RdbWriter out;

  /** The bytes that the current string still lacks. */
  private long missingBytes;

  private ModuleFieldWriter(RdbWriter out) {
    this.out = out;
  }

  static void write(ModuleValue value, RdbWriter out) {
    out.length(ModuleFormat.id(value.moduleType()));
    ModuleFieldWriter fields = new ModuleFieldWriter(out);
    value.writeRdb(fields);
    fields.opcode(ModuleFormat.END);
  }

  @Override
  public void writeInteger(long value) {
    opcode(ModuleFormat.UNSIGNED);
    out.length(value);
  }

  @Override
  public void writeDouble(double value) {
    opcode(ModuleFormat.DOUBLE);
    out.littleEndian(Double.doubleToRawLongBits(value), Double.BYTES);
  }

  @Override
  public void beginString(long length) {
    opcode(ModuleFormat.STRING);
    out.length(length);
    missingBytes = length;
  }

  @Override
  public void writeStringPart(byte[] array, int from, int length) {
    missingBytes -= length;
    out.stringPart(array, from, length);
    out.spill();
  }

  private void opcode(int opcode) {
    if (missingBytes != 0) {
      throw new IllegalStateException("a string differs from its length by " + missingBytes);
    }
    out.spill();
    out.length(opcode);
  }
}
