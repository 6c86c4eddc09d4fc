package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import java.util.List;

/**
 * The RDB format of module data: an ID, and fields that each start with an opcode. The ID is a name
 * of nine 6-bit characters followed by a 10-bit encoding version. Source: Redis.
 */
final class ModuleFormat {
  static final int END = 0;
  static final int SIGNED = 1;
  static final int UNSIGNED = 2;
  static final int FLOAT = 3;
  static final int DOUBLE = 4;
  static final int STRING = 5;

  private static final int VERSION_BITS = 10;
  private static final int LETTER_BITS = 6;
  private static final String LETTERS =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

  private static final String VALKEY_BLOOM = "bloomfltr";

  private ModuleFormat() {}

  static long id(ModuleType type) {
    String name = type.dataType().toString();
    long id = 0;
    for (int i = 0; i < name.length(); i++) {
      id = id << LETTER_BITS | LETTERS.indexOf(name.charAt(i));
    }
    return id << VERSION_BITS | type.rdbVersion();
  }

  static String name(long id) {
    StringBuilder name = new StringBuilder();
    for (int shift = Long.SIZE - LETTER_BITS; shift >= VERSION_BITS; shift -= LETTER_BITS) {
      name.append(LETTERS.charAt((int) (id >>> shift) & 0x3f));
    }
    return name.toString();
  }

  static int version(long id) {
    return (int) id & ((1 << VERSION_BITS) - 1);
  }

  /**
   * Returns the type that reads values with this ID.
   *
   * @throws UnsupportedValueException if there is none among these types
   */
  static ModuleType type(long id, List<ModuleType> types) {
    String name = name(id);
    String description = "a value of the module " + name;
    for (ModuleType type : types) {
      if (type.dataType().toString().equals(name)) {
        if (!type.readsRdbVersion(version(id))) {
          throw new UnsupportedValueException(description + " in encoding version " + version(id));
        }
        return type;
      }
    }
    // Without module types, the text is a reply of feature level 3, which must not change.
    throw new UnsupportedValueException(
        name.equals(VALKEY_BLOOM) && !types.isEmpty()
            ? description + " (a Valkey Bloom filter, whose hash function differs from Redis's)"
            : description);
  }
}
