package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;

/**
 * Definition of a data type that Redis implements in a module. It has no default methods, so a new
 * type cannot omit one.
 *
 * <p>A type is one package under {@code statemachine.modules}, with a {@link ModuleValue}, an
 * implementation of this interface, and its commands. Register it in {@code ModuleTypes} and its
 * commands in {@code CommandGroups}. Snapshots, DUMP and RESTORE, COPY, slot moves, backups and
 * imports then work without further changes. The checklist is in docs/internals/extending.md.
 */
public interface ModuleType {
  /** The type for keyspace lookups, from {@link DataType#ofModule}. */
  DataType<? extends ModuleValue> dataType();

  /** The module that Redis needs to load such a value. */
  RedisModule module();

  /** The feature level that introduced the type. */
  int featureLevel();

  /** The byte that precedes a value in snapshots, from 15 to 127. It is never reused. */
  int snapshotTag();

  /**
   * Reads what {@link Value#emit} wrote. The source may be chunked, so {@link ByteSource#remaining}
   * does not mark the end.
   *
   * @throws CorruptException if the bytes are invalid
   */
  ModuleValue decode(ByteSource source, SipHash hash);

  /** The encoding version that {@link ModuleValue#writeRdb} writes. */
  int rdbVersion();

  /** Whether {@link #readRdb} supports this encoding version. */
  boolean readsRdbVersion(int version);

  /**
   * Reads all RDB fields of a value. They are untrusted: the result must be a value on which every
   * command is safe, and sizes must be validated before anything is allocated.
   *
   * @throws CorruptException if the fields are invalid
   * @throws UnsupportedValueException if they are valid, but use an unsupported option
   */
  ModuleValue readRdb(ModuleReader in, int version, SipHash hash);
}
