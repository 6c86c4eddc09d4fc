package io.flotilla.search.schema;

import java.nio.ByteBuffer;

/** The encoding of a vector's elements in a blob. Indexes store all of them as float32. */
public enum VectorType {
  FLOAT32(4),
  FLOAT64(8),
  FLOAT16(2),
  BFLOAT16(2),
  INT8(1),
  UINT8(1);

  final int bytes;

  VectorType(int bytes) {
    this.bytes = bytes;
  }

  float read(ByteBuffer in) {
    return switch (this) {
      case FLOAT32 -> in.getFloat();
      case FLOAT64 -> (float) in.getDouble();
      case FLOAT16 -> Float.float16ToFloat(in.getShort());
      case BFLOAT16 -> Float.intBitsToFloat(in.getShort() << 16);
      case INT8 -> in.get();
      case UINT8 -> Byte.toUnsignedInt(in.get());
    };
  }
}
