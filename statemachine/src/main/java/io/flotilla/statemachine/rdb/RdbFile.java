package io.flotilla.statemachine.rdb;

import static io.flotilla.statemachine.rdb.RdbType.FIRST_VALKEY_VERSION;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Printable;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Streaming reader for an RDB file, one key at a time.
 *
 * <pre>
 *   "REDIS" version:4 digits, or "VALKEY" version:3 digits  record*  255 crc64
 *
 *   record 250 name value             aux field, such as the writer's version and time
 *          254 database               database of the following keys
 *          251 keys expires           size hints
 *          244 slot keys expires      size hints for a slot
 *          253 seconds:u32            expiration time of the next key
 *          252 milliseconds:u64       the same in milliseconds
 *          249 u8, 248 length         LFU counter or idle time of the next key
 *          245 library                function library
 *          246 name engine [description] code   the same in Redis 7.0 release candidates
 *          247 id length length …     module aux data
 *          241                        the next key must not be evicted (Redis, like the next two)
 *          242 id fields              field template shared by later hashes
 *          243 (class:u32 …)*         module metadata of the next key
 *          243 name (first last)*     slots being imported by this node (Valkey)
 *          type key value             a key
 * </pre>
 *
 * <p>Each value carries its own type, so a file of any version is read until it contains something
 * unsupported.
 *
 * <p>A file may be the user's only copy, so a key that cannot be loaded is skipped and reported: a
 * value of an unknown module, an overlong string, or an invalid value whose end is known. If the
 * end of a value cannot be determined or the checksum is wrong, the reader throws a {@link
 * CorruptException} with the byte offset. The checksum is at the end, so the listener has already
 * received the earlier records by then. A caller that cannot accept this must read the file twice.
 *
 * <p>Bytes after the end are not read: redis-cli leaves a marker there, and in an append-only file
 * commands follow.
 *
 * <p><b>Resuming.</b> The only state between two keys is a {@link Position}. Reading can resume
 * from it in the middle of a file, and the final checksum still covers the whole file. Source:
 * Redis, Valkey.
 */
public final class RdbFile {
  private static final int HEADER_BYTES = 9;
  private static final String REDIS_MAGIC = "REDIS[0-9]{4}";
  private static final String VALKEY_MAGIC = "VALKEY[0-9]{3}";

  /** First version with a checksum. The checksum is 0 if it was disabled in Redis. */
  private static final int FIRST_CHECKSUM_VERSION = 5;

  private static final int FIRST_OPCODE = 241;
  private static final int NOT_EVICTED = 241;
  private static final int TEMPLATE = 242;
  private static final int KEY_METADATA_OR_SLOTS = 243;
  private static final int SLOT_INFO = 244;
  static final int FUNCTION = 245;
  private static final int FUNCTION_EARLY = 246;
  private static final int MODULE_AUX = 247;
  private static final int IDLE = 248;
  private static final int FREQUENCY = 249;
  static final int AUX = 250;
  static final int SIZES = 251;
  static final int EXPIRETIME_MILLIS = 252;
  private static final int EXPIRETIME_SECONDS = 253;
  static final int DATABASE = 254;
  static final int END = 255;

  /** Upper bound on the value types of Redis and Valkey. */
  private static final int MAX_VALUE_TYPE = 63;

  /**
   * Reader position between two keys.
   *
   * @param version the RDB version; 0 before the header is read
   * @param offset the number of bytes before this position
   * @param crc the checksum of those bytes
   * @param database the database of the following keys
   */
  public record Position(int version, long offset, long crc, long database) {
    /** Before the first byte. */
    public static final Position START = new Position(0, 0, 0, 0);
  }

  private final RdbSource source;
  private final RdbValidationErrors errors = RdbValidationErrors.collecting();
  private final RdbReader reader;
  private final SipHash hash;
  private Position position;
  private int valueType;

  /** The payloads of {@link ConsumerTimes} for the next key, and their total length. */
  private final List<byte[]> consumerTimes = new ArrayList<>();

  private long consumerTimeBytes;
  private List<ModuleType> modules = List.of();

  /**
   * Creates a reader for a stream that starts at the given position. The limits determine the
   * encodings of the values.
   */
  public RdbFile(InputStream in, Position from, SipHash hash, EncodingLimits limits) {
    position = from;
    this.hash = hash;
    source = new RdbSource(in, from.offset(), from.crc());
    reader = new RdbReader(source, hash, limits, errors);
  }

  /** The last position reached. During a listener callback for a key, it is just after that key. */
  public Position position() {
    return position;
  }

  /**
   * During a listener callback for a key, returns a DUMP payload that is copied from the file, or
   * null if the value must be serialized. Streams and hashes with field TTLs are never copied.
   */
  public byte @Nullable [] originalPayload(Value value) {
    return DumpPayload.ofMarked(source, valueType, value);
  }

  /** Receives the records of the file in order. */
  public interface Listener {
    /** Receives an aux field, such as {@code redis-ver}. */
    void aux(String name, byte[] value);

    /** Receives the approximate number of keys that follow, and how many of them have a TTL. */
    void sizes(long keys, long expires);

    /**
     * Receives a key, its value, and its expiration time in Unix milliseconds or {@link
     * Expirable#NEVER}. The time may be in the past.
     */
    void key(long database, byte[] key, Value value, long expiresAtMillis);

    /** Like {@link #key}, for a set, hash or sorted set with many members. */
    default void collection(
        long database, byte[] key, UnindexedCollection collection, long expiresAtMillis) {
      key(database, key, collection.index(), expiresAtMillis);
    }

    /** Receives the source of a function library. */
    void functions(byte[] library);

    /** Reports a key that was skipped because its type is unsupported, with the reason. */
    void skipped(long database, byte[] key, String reason);

    /** Reports a key whose value is corrupt, with the reason. */
    default void damaged(long database, byte[] key, String reason) {
      skipped(database, key, reason);
    }

    /**
     * Reports a key with an empty collection, as old Redis versions could write. Redis skips it.
     */
    default void empty(long database, byte[] key) {}

    /** Reports that the writer was importing slots, so some of their keys may be missing. */
    default void unfinishedMove() {}

    /** Reports that a module's aux data was skipped. */
    void skippedOfModule(String module);
  }

  /**
   * Reads the whole file.
   *
   * @return the RDB version
   * @throws IOException if the stream fails
   * @throws CorruptException if the file is truncated, corrupt or contains something unsupported
   */
  public int read(Listener listener) throws IOException {
    try {
      return readAll(listener);
    } catch (UncheckedIOException failed) {
      throw failed.getCause();
    } catch (CorruptException corrupt) {
      String message =
          !source.hasEnded()
              ? corrupt.getMessage()
              : source.position() == 0
                  ? "the file is empty"
                  : "the file ends in the middle: it is truncated or corrupt. Compare its size with"
                      + " the original's";
      throw new CorruptException(message + " (at byte " + source.position() + ")");
    }
  }

  private int readAll(Listener listener) {
    int version = position.version() == 0 ? version() : position.version();
    long database = position.database();
    long expiresAtMillis = Expirable.NEVER;
    while (true) {
      if (expiresAtMillis == Expirable.NEVER && consumerTimes.isEmpty()) {
        updatePosition(version, database);
      }
      int opcode = source.u8();
      switch (opcode) {
        case DATABASE -> database = source.length();
        case AUX -> aux(Ascii.text(source.string()), source.string(), listener);
        case SIZES -> listener.sizes(source.length(), source.length());
        case SLOT_INFO -> {
          source.length();
          source.length();
          source.length();
        }
        case EXPIRETIME_SECONDS -> expiresAtMillis = 1000 * source.littleEndian(Integer.BYTES);
        case EXPIRETIME_MILLIS -> expiresAtMillis = source.littleEndian(Long.BYTES);
        case FREQUENCY -> source.u8();
        case IDLE -> source.length();
        case FUNCTION -> listener.functions(source.string());
        case FUNCTION_EARLY -> listener.functions(earlyFunction());
        case KEY_METADATA_OR_SLOTS -> {
          if (version >= FIRST_VALKEY_VERSION) {
            skipMovingSlots();
            listener.unfinishedMove();
          } else {
            skipKeyMetadata();
          }
        }
        case MODULE_AUX -> {
          long id = source.length();
          source.length();
          source.length();
          skipModule();
          listener.skippedOfModule(ModuleFormat.name(id));
        }
        case END -> {
          end(version);
          return version;
        }
        case NOT_EVICTED, TEMPLATE -> {
          if (version >= FIRST_VALKEY_VERSION) {
            throw unknownOpcode(opcode);
          }
          if (opcode == TEMPLATE) {
            reader.template();
          }
        }
        default -> {
          if (opcode > MAX_VALUE_TYPE) {
            throw unknownOpcode(opcode);
          }
          key(opcode, version, database, expiresAtMillis, listener);
          expiresAtMillis = Expirable.NEVER;
          consumerTimes.clear();
          consumerTimeBytes = 0;
        }
      }
    }
  }

  private void aux(String name, byte[] value, Listener listener) {
    if (!name.equals(ConsumerTimes.AUX_NAME)) {
      listener.aux(name, value);
      return;
    }
    consumerTimeBytes += value.length;
    if (consumerTimeBytes > source.maxStringBytes || !DumpPayload.hasValidFooter(value)) {
      throw new CorruptException("invalid aux field " + name);
    }
    consumerTimes.add(value);
  }

  private void setConsumerTimes(StreamValue stream) {
    for (byte[] payload : consumerTimes) {
      if (DumpPayload.isStream(payload)) {
        Value times = DumpPayload.restore(payload, hash, EncodingLimits.DEFAULT).value();
        ConsumerTimes.copy((StreamValue) times, stream);
      }
    }
  }

  private static CorruptException unknownOpcode(int opcode) {
    return new CorruptException(
        "unknown opcode "
            + opcode
            + (opcode < FIRST_OPCODE
                ? ", which neither Redis nor Valkey uses"
                : ", from a newer RDB version than Flotilla supports"));
  }

  private void updatePosition(int version, long database) {
    position = new Position(version, source.position(), source.crc(), database);
  }

  private int version() {
    String header = Ascii.text(source.raw(HEADER_BYTES));
    boolean isValkey = header.matches(VALKEY_MAGIC);
    if (!isValkey && !header.matches(REDIS_MAGIC)) {
      throw new CorruptException("not an RDB file");
    }
    int version = Integer.parseInt(header.replaceAll("[^0-9]", ""));
    if (version < 1 || isValkey != (version >= FIRST_VALKEY_VERSION)) {
      throw new CorruptException("invalid RDB version " + header);
    }
    return version;
  }

  /**
   * Converts to the current format, which has the engine and name in the first line of the code.
   */
  private byte[] earlyFunction() {
    String name = Ascii.text(source.string());
    String engine = Ascii.text(source.string()).toLowerCase(Locale.ROOT);
    if (source.length() != 0) {
      source.string();
    }
    return Ascii.bytes("#!" + engine + " name=" + name + "\n" + Ascii.text(source.string()));
  }

  private void skipMovingSlots() {
    source.string();
    for (long ranges = source.count(); ranges > 0; ranges--) {
      source.length();
      source.length();
    }
  }

  private void skipKeyMetadata() {
    for (long classes = source.count(); classes > 0; classes--) {
      source.raw(Integer.BYTES);
      skipModule();
    }
  }

  private void end(int version) {
    long computed = source.crc();
    long stored = version < FIRST_CHECKSUM_VERSION ? 0 : source.littleEndian(Long.BYTES);
    if (stored != 0 && stored != computed) {
      throw new CorruptException("RDB file checksum mismatch");
    }
  }

  private void key(int read, int version, long database, long expiresAtMillis, Listener listener) {
    int type = RdbType.of(read, version);
    byte[] key = source.string();
    if (source.takeTooLong() > 0) {
      throw new CorruptException("key is longer than " + source.maxStringBytes + " bytes");
    }
    ForeignType foreign = ForeignType.of(type);
    if (foreign != null) {
      foreign.skip(source);
      skipped(
          key,
          version,
          database,
          foreign.description + ", which " + foreign.firstServer + " introduced",
          listener);
    } else if (type == RdbType.MODULE_2) {
      moduleValue(key, version, database, expiresAtMillis, listener);
    } else if (RdbReader.supports(type)) {
      value(type, key, version, database, expiresAtMillis, listener);
    } else {
      throw new CorruptException(
          "key "
              + Printable.quoted(key)
              + " has value type "
              + read
              + (read == RdbType.MODULE
                  ? ", a module value from a Redis 4.0 release candidate"
                  : ", which Flotilla does not support")
              + ". Its length is unknown, so it cannot be skipped: delete the key on the source"
              + " server and save again");
    }
  }

  private void value(
      int type, byte[] key, int version, long database, long expiresAtMillis, Listener listener) {
    valueType = type;
    source.mark();
    Value value;
    if (UnindexedCollection.supports(type)) {
      long count = source.count();
      if (UnindexedCollection.suits(count)) {
        UnindexedCollection collection = reader.unindexed(type, count);
        if (endValue(key, version, database, listener)) {
          listener.collection(database, key, collection, expiresAtMillis);
        }
        return;
      }
      value = reader.members(type, count);
    } else {
      try {
        value = reader.read(type);
      } catch (UnsupportedValueException unsupported) {
        skipped(key, version, database, String.valueOf(unsupported.getMessage()), listener);
        return;
      }
    }
    if (!endValue(key, version, database, listener)) {
      return;
    }
    if (value instanceof StreamValue stream) {
      setConsumerTimes(stream);
    }
    if (value.isEmpty()) {
      listener.empty(database, key);
    } else {
      listener.key(database, key, value, expiresAtMillis);
    }
  }

  private void moduleValue(
      byte[] key, int version, long database, long expiresAtMillis, Listener listener) {
    valueType = RdbType.MODULE_2;
    ModuleFieldReader fields = new ModuleFieldReader(source);
    Value value = null;
    try {
      value = fields.read(modules, hash);
    } catch (UnsupportedValueException unsupported) {
      fields.skipRest();
      skipped(key, version, database, String.valueOf(unsupported.getMessage()), listener);
      return;
    } catch (CorruptException corrupt) {
      if (!fields.isBetweenFields()) {
        throw corrupt;
      }
      fields.skipRest();
      errors.raise(String.valueOf(corrupt.getMessage()));
    }
    if (endValue(key, version, database, listener) && value != null) {
      listener.key(database, key, value, expiresAtMillis);
    }
  }

  /** Moves the position past a value. Returns false, and reports the key, if it is damaged. */
  private boolean endValue(byte[] key, int version, long database, Listener listener) {
    updatePosition(version, database);
    String error = errors.take();
    long tooLong = source.takeTooLong();
    if (tooLong > 0) {
      error = "string of " + tooLong + " bytes exceeds the limit of " + source.maxStringBytes;
    }
    if (error != null) {
      listener.damaged(database, key, error);
    }
    return error == null;
  }

  private void skipped(byte[] key, int version, long database, String reason, Listener listener) {
    errors.take();
    source.takeTooLong();
    updatePosition(version, database);
    listener.skipped(database, key, reason);
  }

  private void skipModule() {
    new ModuleFieldReader(source).skipRest();
  }

  /** Also reads the values of these module types, instead of skipping them. */
  public RdbFile withModules(List<ModuleType> types) {
    modules = types;
    return this;
  }

  /** Changes the limits for the following values. */
  public void useLimits(EncodingLimits limits) {
    reader.limits = limits;
  }

  /** Also accepts strings up to this length. */
  public RdbFile withStringsUpTo(int bytes) {
    source.maxStringBytes = Math.max(source.maxStringBytes, bytes);
    return this;
  }

  /**
   * Reports the length of each string above 1 MiB before it is allocated. The listener may throw.
   */
  public RdbFile beforeLongStrings(LongConsumer listener) {
    source.beforeLongString = listener;
    return this;
  }
}
