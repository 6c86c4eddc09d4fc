package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSink;

/** RESTORE payloads that expand to far more than their own size. */
public final class CompressedPayloads {
  private CompressedPayloads() {}

  /** A string of one literal byte and the given number of 264-byte back references. */
  public static byte[] string(int references) {
    ByteSink payload = new ByteSink(64).u8(RdbType.STRING).u8(0xc3);
    payload.u8(0x80).u32(2 + 3 * references).u8(0x80).u32(1 + 264 * references).u8(0).u8('x');
    for (int i = 0; i < references; i++) {
      payload.u8(0xe0).u8(0xff).u8(0);
    }
    payload.u8(10).u8(0);
    payload.u64(Long.reverseBytes(Crc64.update(0, payload.array(), 0, payload.size())));
    return payload.toByteArray();
  }
}
