package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.modules.json.JsonType;

/** Builds DUMP payloads of the JSON type with any content and a valid checksum. */
public final class JsonPayloads {
  private static final int MODULE_VALUE = 7;
  private static final int LENGTH_32 = 0x80;
  private static final int LENGTH_64 = 0x81;
  private static final int RDB_VERSION = 10;

  private JsonPayloads() {}

  /** A payload of this encoding version, whose only field is this string. */
  public static byte[] of(int version, byte[] field) {
    long id = ModuleFormat.id(JsonType.INSTANCE) - JsonType.INSTANCE.rdbVersion() + version;
    ByteSink out = new ByteSink(field.length + 32).u8(MODULE_VALUE).u8(LENGTH_64).u64(id);
    out.u8(ModuleFormat.STRING).u8(LENGTH_32).u32(field.length).raw(field, 0, field.length);
    out.u8(ModuleFormat.END).u8(RDB_VERSION).u8(0);
    return out.u64(Long.reverseBytes(Crc64.update(0, out.array(), 0, out.size()))).toByteArray();
  }
}
