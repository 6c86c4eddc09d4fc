package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Writes and reads an RDB file whose only key is "k". */
final class SingleKeyFile implements RdbFile.Listener {
  private final List<Value> values = new ArrayList<>();

  private SingleKeyFile() {}

  static byte[] write(Value value, ListpackDialect dialect) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    RdbFileWriter file = new RdbFileWriter(bytes::write);
    file.begin(dialect.version(value).number);
    RdbKeyWriter keys = new RdbKeyWriter(file::keys, dialect);
    keys.key(Ascii.bytes("k"), value, Expirable.NEVER);
    keys.flush();
    file.end();
    return bytes.toByteArray();
  }

  static Value read(byte[] file) throws IOException {
    SingleKeyFile listener = new SingleKeyFile();
    new RdbFile(
            new ByteArrayInputStream(file),
            RdbFile.Position.START,
            DumpPayloadTest.HASH,
            DumpPayloadTest.LIMITS)
        .read(listener);
    return listener.values.getFirst();
  }

  @Override
  public void key(long database, byte[] key, Value value, long expiresAtMillis) {
    values.add(value);
  }

  @Override
  public void skipped(long database, byte[] key, String reason) {
    throw new AssertionError(reason);
  }

  @Override
  public void aux(String name, byte[] value) {}

  @Override
  public void sizes(long keys, long expires) {}

  @Override
  public void functions(byte[] library) {}

  @Override
  public void skippedOfModule(String module) {}
}
