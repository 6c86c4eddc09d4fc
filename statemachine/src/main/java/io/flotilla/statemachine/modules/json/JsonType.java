package io.flotilla.statemachine.modules.json;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleReader;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.RedisModule;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.modules.json.document.CborReader;
import io.flotilla.statemachine.modules.json.document.InvalidJsonException;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonParser;
import io.flotilla.statemachine.modules.json.document.PackedStream;

/** The JSON data type, which Redis names {@code ReJSON-RL}. */
public final class JsonType implements ModuleType {
  /** The definition. */
  public static final JsonType INSTANCE = new JsonType();

  static final DataType<JsonValue> DATA_TYPE = DataType.ofModule("ReJSON-RL", JsonValue.class);

  private static final int SNAPSHOT_TAG = 15;

  /** Written by Redis up to 8.6 and by Valkey, and read by all of them. */
  private static final int TEXT_VERSION = 3;

  /** Written by Redis from 8.8. */
  private static final int CBOR_VERSION = 4;

  /** Each reservation adds the overhead of an element, so small ones are combined. */
  private static final int MIN_RESERVED_BYTES = 1024;

  private JsonType() {}

  @Override
  public DataType<JsonValue> dataType() {
    return DATA_TYPE;
  }

  @Override
  public RedisModule module() {
    return RedisModule.JSON;
  }

  @Override
  public int featureLevel() {
    return FeatureLevel.JSON;
  }

  @Override
  public int snapshotTag() {
    return SNAPSHOT_TAG;
  }

  @Override
  public JsonValue decode(ByteSource source, SipHash hash) {
    return new JsonValue(PackedStream.decode(source));
  }

  @Override
  public int rdbVersion() {
    return TEXT_VERSION;
  }

  @Override
  public boolean readsRdbVersion(int version) {
    return version == TEXT_VERSION || version == CBOR_VERSION;
  }

  @Override
  public JsonValue readRdb(ModuleReader in, int version, SipHash hash) {
    byte[] bytes = in.readString();
    JsonBudget budget =
        new JsonBudget() {
          private long pendingBytes;

          @Override
          public void work(long steps) {
            in.work(steps);
          }

          @Override
          public void memory(long more) {
            pendingBytes += more;
            if (pendingBytes >= MIN_RESERVED_BYTES) {
              in.reserve(pendingBytes);
              pendingBytes = 0;
            }
          }
        };
    try {
      return new JsonValue(
          version == TEXT_VERSION
              ? JsonParser.parse(bytes, budget)
              : CborReader.read(bytes, budget));
    } catch (InvalidJsonException e) {
      if (e.isTooLarge()) {
        throw new UnsupportedValueException("a JSON document of more than 64 MiB");
      }
      throw new CorruptException("invalid JSON document: " + e.getMessage());
    }
  }
}
