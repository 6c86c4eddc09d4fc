package io.flotilla.statemachine.changes;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.RedisModule;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.StoredKey;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.ListpackDialect;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;

/** Derives the records for one key from its state after a command. */
final class KeyRecords {

  /** Above the size of a Top-K or t-digest with default options. */
  private static final int MAX_SKETCH_BYTES = 16 << 10;

  /** In the year 3084, which every server accepts. */
  private static final long DISTANT_MILLIS = 1L << 45;

  private final PendingRecords output;
  private final Keyspace keyspace;
  private final int database;
  private final byte[] key;

  KeyRecords(PendingRecords output, Keyspace keyspace, byte[] key) {
    this.output = output;
    this.keyspace = keyspace;
    this.database = keyspace.database();
    this.key = key;
  }

  boolean isFor(Keyspace otherKeyspace, byte[] otherKey) {
    return keyspace.equals(otherKeyspace) && Arrays.equals(key, otherKey);
  }

  byte[] key() {
    return key;
  }

  /** See {@link Propagation#STATE}. */
  void state() {
    output.addState(database, key, this::addState);
  }

  private void addState() {
    StoredKey stored = keyspace.stored(key);
    if (stored == null) {
      output.add(database, "DEL", key);
      return;
    }
    if (!(stored.value() instanceof StringValue)) {
      output.requireRoom(stored.value().footprint());
    }
    boolean expires = stored.expiresAtMillis() != Expirable.NEVER;
    switch (stored.value()) {
      case StringValue string when expires ->
          output.add(database, "SET", key, content(string), "PXAT", stored.expiresAtMillis());
      case StringValue string -> output.add(database, "SET", key, content(string));
      case HashValue hash when hash.expiringFields() > 0 -> {
        // Redis and Valkey have the same commands for such a hash, but different payloads.
        List<byte[]> fields = new ArrayList<>();
        hash.forEachField(fields::add);
        output.add(database, "DEL", key);
        fields(fields, /* withValues= */ true);
        if (expires) {
          ttl();
        }
      }
      default -> restore(stored.value(), expires ? stored.expiresAtMillis() : 0);
    }
  }

  private static Object content(StringValue string) {
    PagedBytes pages = string.pages();
    return pages == null ? string.bytes() : pages;
  }

  private void restore(Value value, long expiresAtMillis) {
    if (value instanceof StreamValue stream
        && (stream.hasRedis8State() || ListpackDialect.isAmbiguousStream(stream))) {
      output.require(Requirement.REDIS_8_STREAMS);
    } else if (value instanceof ModuleValue module) {
      output.require(module.moduleType().module().redisName());
    }
    long[] payloadBytes = {0};
    byte[] payload =
        DumpPayload.of(
            value,
            /* packsIntegers= */ true,
            /* keepsActiveTimes= */ false,
            ListpackDialect.UNPADDED_STREAMS,
            chunkBytes -> output.requireRoom(2 * (payloadBytes[0] += chunkBytes)));
    output.charge(payload.length);
    output.add(database, "RESTORE", key, expiresAtMillis, payload, "REPLACE", "ABSTTL");
  }

  /** See {@link Propagation#SKETCH}. */
  void sketch(byte[][] argv) {
    StoredKey stored = keyspace.stored(key);
    if (stored != null && stored.value().footprint() > MAX_SKETCH_BYTES) {
      output.require(RedisModule.BLOOM.redisName());
      output.addCommand(database, argv);
    } else {
      state();
    }
  }

  /** See {@link Propagation#TTL}. */
  void ttl() {
    StoredKey stored = keyspace.stored(key);
    if (stored == null) {
      output.add(database, "DEL", key);
    } else if (stored.expiresAtMillis() == Expirable.NEVER) {
      output.add(database, "PERSIST", key);
    } else {
      output.add(database, "PEXPIREAT", key, stored.expiresAtMillis());
    }
  }

  /** See {@link Propagation#FIELDS}. Deletions come last, so that the key keeps its TTL. */
  void fields(List<byte[]> fields, boolean withValues) {
    StoredKey stored = keyspace.stored(key);
    if (stored == null) {
      output.add(database, "DEL", key);
      return;
    }
    HashValue hash = (HashValue) stored.value();
    List<byte[]> pairs = new ArrayList<>();
    List<byte[]> deleted = new ArrayList<>();
    List<byte[]> persisted = new ArrayList<>();
    SortedMap<Long, List<byte[]>> byExpiration = new TreeMap<>();
    for (byte[] field : fields) {
      byte[] value = hash.get(field);
      if (value == null) {
        deleted.add(field);
        continue;
      }
      if (withValues) {
        output.charge(value.length);
        pairs.add(field);
        pairs.add(value);
      }
      if (hash.expiresAtMillis(field) != Expirable.NEVER) {
        byExpiration
            .computeIfAbsent(hash.expiresAtMillis(field), at -> new ArrayList<>())
            .add(field);
      } else if (!withValues) {
        persisted.add(field);
      }
    }
    output.addVariadic(database, pairs, "HSET", key); // This also clears their TTLs.
    byExpiration.forEach((atMillis, some) -> {
      output.require(Requirement.HASH_FIELD_TTL);
      output.addVariadic(database, some, "HPEXPIREAT", key, atMillis, "FIELDS", some.size());
    });
    // A replica ignores HPERSIST if the old TTL has passed by its own clock.
    output.addVariadic(
        database, persisted, "HPEXPIREAT", key, DISTANT_MILLIS, "FIELDS", persisted.size());
    output.addVariadic(database, persisted, "HPERSIST", key, "FIELDS", persisted.size());
    output.addVariadic(database, deleted, "HDEL", key);
  }

  /** See {@link Propagation#POP}. */
  void pop(String name, byte[][] argv) {
    switch (name) {
      case "blmove" -> output.add(database, "LMOVE", argv[1], argv[2], argv[3], argv[4]);
      case "brpoplpush" -> output.add(database, "RPOPLPUSH", argv[1], argv[2]);
      case "lmpop", "zmpop" -> popSeveral(argv, 1);
      case "blmpop", "bzmpop" -> popSeveral(argv, 2);
      default -> output.add(database, Arrays.copyOfRange(argv[0], 1, argv[0].length), key);
    }
  }

  /** The arguments from this index on are {@code numkeys key... side [COUNT count]}. */
  private void popSeveral(byte[][] argv, int numkeysAt) {
    int sideAt = numkeysAt + 1 + Integer.parseInt(Ascii.text(argv[numkeysAt]));
    byte[] side = argv[sideAt];
    String name =
        Ascii.equalsIgnoreCase(side, "LEFT")
            ? "LPOP"
            : Ascii.equalsIgnoreCase(side, "RIGHT")
                ? "RPOP"
                : Ascii.equalsIgnoreCase(side, "MIN") ? "ZPOPMIN" : "ZPOPMAX";
    output.add(database, name, key, sideAt + 1 == argv.length ? "1" : argv[argv.length - 1]);
  }

  /** See {@link Propagation#NEW_GROUP}. */
  void newGroup(byte[] name) {
    StreamValue stream = (StreamValue) Objects.requireNonNull(keyspace.stored(key)).value();
    StreamGroup group = Objects.requireNonNull(stream.group(name));
    output.addVariadic(
        database,
        List.of(group.lastId(), "MKSTREAM", "ENTRIESREAD", group.entriesRead()),
        "XGROUP",
        "CREATE",
        key,
        name);
  }
}
