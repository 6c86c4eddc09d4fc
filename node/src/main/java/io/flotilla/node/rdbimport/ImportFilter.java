package io.flotilla.node.rdbimport;

import com.google.protobuf.ByteString;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportDeadlines;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.ArrayList;
import java.util.List;

/**
 * Selects the keys to import from a file and adjusts their expiration times.
 *
 * <p>Keys in an old backup, such as sessions, may all have expired by now. To restore them, their
 * expiration times can be shifted by the file's age or dropped.
 */
final class ImportFilter {
  private static final String WRITTEN_SECONDS = "ctime";
  private static final String WRITTEN_MILLIS = "flotilla-cut-millis";

  /** As in KEYS, this pattern also selects the empty name, which it does not match as a glob. */
  private static final ByteString ALL_KEYS = ByteString.copyFromUtf8("*");

  private final List<Glob> patterns;
  private final ImportDeadlines ttlMode;
  private final long momentMillis;
  private long writtenMillis;

  ImportFilter(ImportBegin begin) {
    this.patterns =
        begin.getMatchingList().contains(ALL_KEYS)
            ? List.of()
            : begin.getMatchingList().stream().map(m -> new Glob(m.toByteArray())).toList();
    this.ttlMode = begin.getDeadlines();
    this.momentMillis = begin.getMomentMillis();
    this.writtenMillis = begin.getWrittenMillis();
  }

  /** Handles an AUX field of the file. */
  void onAuxField(String name, byte[] value) {
    boolean exact = name.equals(WRITTEN_MILLIS);
    if (exact || (name.equals(WRITTEN_SECONDS) && writtenMillis == 0)) {
      try {
        writtenMillis = Long.parseLong(Ascii.text(value)) * (exact ? 1 : 1000);
      } catch (NumberFormatException e) {
        return; // Treat the creation time as unknown.
      }
    }
  }

  /** Returns when the file was written, or 0 if unknown. */
  long writtenMillis() {
    return writtenMillis;
  }

  boolean matches(byte[] key) {
    return patterns.isEmpty() || patterns.stream().anyMatch(name -> name.matches(key));
  }

  /** Returns the adjusted value of an expiration time from the file. */
  long adjustExpiry(long expiresAtMillis) {
    if (expiresAtMillis == Expirable.NEVER) {
      return Expirable.NEVER;
    }
    return switch (ttlMode) {
      case IMPORT_DEADLINES_DROP -> Expirable.NEVER;
      case IMPORT_DEADLINES_SHIFT -> {
        if (writtenMillis == 0) {
          throw new ImportException(
              ImportException.Kind.DAMAGED,
              "the file does not record when it was written, so TTLs cannot be shifted");
        }
        yield expiresAtMillis + Math.max(0, momentMillis - writtenMillis);
      }
      case IMPORT_DEADLINES_UNSPECIFIED, UNRECOGNIZED -> expiresAtMillis;
    };
  }

  /** Adjusts the expiration times of a hash's fields in the same way. */
  void adjustFieldExpiries(Value value) {
    if (ttlMode == ImportDeadlines.IMPORT_DEADLINES_UNSPECIFIED
        || !(value instanceof HashValue hash)
        || hash.expiringFields() == 0) {
      return;
    }
    List<byte[]> fieldsWithTtl = new ArrayList<>();
    hash.forEach((field, content) -> {
      if (hash.expiresAtMillis(field) != Expirable.NEVER) {
        fieldsWithTtl.add(field);
      }
    });
    for (byte[] field : fieldsWithTtl) {
      long until = adjustExpiry(hash.expiresAtMillis(field));
      if (until == Expirable.NEVER) {
        boolean unused = hash.persist(field);
      } else {
        hash.expireAt(field, until);
      }
    }
  }
}
