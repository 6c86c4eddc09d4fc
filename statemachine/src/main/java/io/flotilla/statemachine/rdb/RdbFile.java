package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Printable;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Locale;

/**
 * A dump of a whole Redis, read from its beginning to its end, one key at a time.
 *
 * <pre>
 *   "REDIS" version:4 digits, or "VALKEY" version:3 digits  part*  255 crc64
 *
 *   part   250 name value             what wrote it, and when
 *          254 database               the keys that follow are in this one
 *          251 keys deadlines         how many there will be
 *          244 slot keys deadlines    likewise, of a slot
 *          253 seconds:u32            the deadline of the next key
 *          252 milliseconds:u64       likewise
 *          249 u8, 248 length         how often, or when, the next key was used
 *          245 library                a library of functions
 *          246 name engine [about] code   likewise, of release candidates of Redis 7.0
 *          247 id length length …     what a module wants to remember
 *          241                        the next key is not to be evicted; of Redis, as the next two
 *          242 id fields              what hashes behind it have in common
 *          243 (class:u32 …)*         what modules remember of the next key
 *          243 name (first last)*     slots that were on their way to this node; of Valkey
 *          kind key value             a key
 * </pre>
 *
 * <p>The version says little: each value names its own kind. So a file of any version is read,
 * until there is something in it that is not known here.
 *
 * <p>A file may be somebody's only copy, so one key that cannot be loaded is left out and told of:
 * of a module, with a string that is too long, or with something wrong in a value whose end is
 * known. Where nobody knows where a value ends, or the checksum is another, the file is a {@link
 * CorruptException} that names the byte; by then its listener has heard of what stood before, since
 * the checksum stands at the end. Who must not have heard of it reads twice.
 *
 * <p>Nothing is read behind the end; redis-cli leaves something there, and in an append-only file
 * commands follow.
 *
 * <p><b>Places.</b> Between two keys nothing is remembered but a {@link Place}: with it, reading
 * goes on in the middle of a file, and the checksum at the end still covers all of it. Source:
 * Redis, Valkey.
 */
public final class RdbFile {
  private static final int HEADER_BYTES = 9;
  private static final String OF_REDIS = "REDIS[0-9]{4}";
  private static final String OF_VALKEY = "VALKEY[0-9]{3}";

  /** Valkey's versions begin here, and Redis's stay below. */
  private static final int FIRST_OF_VALKEY = 80;

  /** From this version on there is a checksum; it is 0 where Redis was told to compute none. */
  private static final int CHECKSUMMED = 5;

  private static final int FIRST_PART = 241;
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
  static final int DEADLINE_MILLIS = 252;
  private static final int DEADLINE_SECONDS = 253;
  static final int DATABASE = 254;
  static final int END = 255;

  /** Above this no value of Redis or Valkey has its kind. */
  private static final int HIGHEST_KIND = 63;

  private static final int ARRAY_NUMBER = 1;
  private static final int ARRAY_FLOAT = 2;

  private static final int MODULE_END = 0;
  private static final int MODULE_SIGNED = 1;
  private static final int MODULE_UNSIGNED = 2;
  private static final int MODULE_FLOAT = 3;
  private static final int MODULE_DOUBLE = 4;
  private static final int MODULE_STRING = 5;

  /** A module's name is nine letters of six bits, above ten bits of its version. */
  private static final String MODULE_LETTERS =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

  /**
   * Where a reader stands between two keys.
   *
   * @param version the version of the notation; 0 before it was read
   * @param offset the bytes before this place
   * @param crc their checksum
   * @param database what keys that follow are in
   */
  public record Place(int version, long offset, long crc, long database) {
    /** Before the first byte. */
    public static final Place BEGINNING = new Place(0, 0, 0, 0);
  }

  private final RdbSource source;
  private final Objections objections = Objections.kept();
  private final RdbReader reader;
  private Place place;

  /** Reads a file from this stream; values take their encodings by these limits. */
  public RdbFile(InputStream in, SipHash hash, EncodingLimits limits) {
    this(in, Place.BEGINNING, hash, limits);
  }

  /** Reads a file on from a place; the stream begins there. */
  public RdbFile(InputStream in, Place from, SipHash hash, EncodingLimits limits) {
    place = from;
    source = new RdbSource(new BufferedInputStream(in), from.offset(), from.crc());
    reader = new RdbReader(source, hash, limits, objections);
  }

  /**
   * The last place that was reached. While a listener hears of a key, that is the place behind it.
   */
  public Place place() {
    return place;
  }

  /** Hears what stands in the file, in its order. */
  public interface Listener {
    /** Something about the file, such as {@code redis-ver}. */
    void about(String name, byte[] value);

    /** About how many keys will come, and how many of them with a deadline. */
    void sizes(long keys, long deadlines);

    /**
     * A key with its value, and its deadline in Unix milliseconds or {@link Expirable#NEVER}; the
     * deadline may have passed.
     */
    void key(long database, byte[] key, Value value, long deadlineMillis);

    /** The source of a library of functions. */
    void functions(byte[] library);

    /** A key that is not read, since there is nothing like its value here, and why. */
    void skipped(long database, byte[] key, String why);

    /** A key whose value is damaged, and how. */
    default void damaged(long database, byte[] key, String how) {
      skipped(database, key, how);
    }

    /** A key with a collection of nothing, as old versions of Redis left behind. Redis skips it. */
    default void empty(long database, byte[] key) {}

    /** Slots were on their way to the node that wrote this: of their keys some may be missing. */
    default void unfinishedMove() {}

    /** What a module has put beside the keys is not read. */
    void skippedOfModule(String module);
  }

  /**
   * Reads the whole file.
   *
   * @return the version of its notation
   * @throws IOException if the stream fails
   * @throws CorruptException if this is no whole RDB file, or has something that is not known here
   */
  public int read(Listener listener) throws IOException {
    try {
      return readAll(listener);
    } catch (UncheckedIOException failed) {
      throw failed.getCause();
    } catch (CorruptException what) {
      String words =
          !source.hasEnded()
              ? what.getMessage()
              : source.position() == 0
                  ? "the file is empty"
                  : "the file ends in the middle: it was cut off, or is damaged. Compare its size with the original's";
      throw new CorruptException(words + " (at byte " + source.position() + ")");
    }
  }

  private int readAll(Listener listener) {
    int version = place.version() == 0 ? version() : place.version();
    long database = place.database();
    long deadline = Expirable.NEVER;
    while (true) {
      if (deadline == Expirable.NEVER) {
        reached(version, database);
      }
      int part = source.u8();
      switch (part) {
        case DATABASE -> database = source.length();
        case AUX -> listener.about(Ascii.text(source.string()), source.string());
        case SIZES -> listener.sizes(source.length(), source.length());
        case SLOT_INFO -> {
          source.length();
          source.length();
          source.length();
        }
        case DEADLINE_SECONDS -> deadline = 1000 * source.littleEndian(Integer.BYTES);
        case DEADLINE_MILLIS -> deadline = source.littleEndian(Long.BYTES);
        case FREQUENCY -> source.u8();
        case IDLE -> source.length();
        case FUNCTION -> listener.functions(source.string());
        case FUNCTION_EARLY -> listener.functions(earlyFunction());
        case KEY_METADATA_OR_SLOTS -> {
          if (version >= FIRST_OF_VALKEY) {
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
          listener.skippedOfModule(moduleName(id));
        }
        case END -> {
          end(version);
          return version;
        }
        case NOT_EVICTED, TEMPLATE -> {
          if (version >= FIRST_OF_VALKEY) {
            throw unknownPart(part);
          }
          if (part == TEMPLATE) {
            reader.template();
          }
        }
        default -> {
          if (part > HIGHEST_KIND) {
            throw unknownPart(part);
          }
          key(part, version, database, deadline, listener);
          deadline = Expirable.NEVER;
        }
      }
    }
  }

  private static CorruptException unknownPart(int part) {
    return new CorruptException(
        "a part of the kind "
            + part
            + (part < FIRST_PART
                ? ", which neither Redis nor Valkey has"
                : ", which came with a later version than is known here"));
  }

  private void reached(int version, long database) {
    place = new Place(version, source.position(), source.crc(), database);
  }

  private int version() {
    String head = Ascii.text(source.raw(HEADER_BYTES));
    boolean valkeys = head.matches(OF_VALKEY);
    if (!valkeys && !head.matches(OF_REDIS)) {
      throw new CorruptException("this is no RDB file");
    }
    int version = Integer.parseInt(head.replaceAll("[^0-9]", ""));
    if (version < 1 || valkeys != (version >= FIRST_OF_VALKEY)) {
      throw new CorruptException("no RDB file has the version " + head);
    }
    return version;
  }

  /** As later versions write it: what stood beside the code is its first line. */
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
    long said = version < CHECKSUMMED ? 0 : source.littleEndian(Long.BYTES);
    if (said != 0 && said != computed) {
      throw new CorruptException("the checksum of the RDB file does not match its bytes");
    }
  }

  private void key(int read, int version, long database, long deadline, Listener listener) {
    int type = version >= FIRST_OF_VALKEY ? RdbType.ofValkey(read) : read;
    byte[] key = source.string();
    if (source.takeTooLong() > 0) {
      throw new CorruptException("a key of over " + source.longestBytes + " bytes");
    }
    switch (type) {
      case RdbType.MODULE_2 -> {
        String module = moduleName(source.length());
        skipModule();
        reached(version, database);
        listener.skipped(database, key, "a value of the module " + module);
      }
      case RdbType.ARRAY -> {
        skipArray();
        reached(version, database);
        listener.skipped(database, key, "an array, which Redis 8.8 introduced");
      }
      default -> {
        if (!RdbReader.knows(type)) {
          throw new CorruptException(
              "the key "
                  + Printable.quoted(key)
                  + " has a value of the kind "
                  + read
                  + (version >= FIRST_OF_VALKEY
                      ? ", which came after Valkey 9.1"
                      : read == RdbType.MODULE
                          ? ", of a module in a release candidate of Redis 4.0"
                          : ", which there is not here")
                  + ". Where it ends is not known here, so the file can only be read without it:"
                  + " delete that key there, and save again");
        }
        value(type, key, version, database, deadline, listener);
      }
    }
  }

  private void value(
      int type, byte[] key, int version, long database, long deadline, Listener listener) {
    Value value = reader.read(type);
    reached(version, database);
    String objection = objections.take();
    long tooLong = source.takeTooLong();
    if (tooLong > 0) {
      listener.damaged(
          database, key, "a string of " + tooLong + " bytes; the most is " + source.longestBytes);
    } else if (objection != null) {
      listener.damaged(database, key, objection);
    } else if (value.isEmpty()) {
      listener.empty(database, key);
    } else {
      listener.key(database, key, value, deadline);
    }
  }

  private void skipArray() {
    long elements = source.count();
    if (source.length() != 0) {
      source.length(); // where the next one goes
    }
    for (; elements > 0; elements--) {
      source.length();
      switch ((int) source.length()) {
        case ARRAY_NUMBER, ARRAY_FLOAT -> source.raw(Long.BYTES);
        default -> source.string();
      }
    }
  }

  private static String moduleName(long id) {
    StringBuilder name = new StringBuilder();
    for (int shift = 58; shift >= 10; shift -= 6) {
      name.append(MODULE_LETTERS.charAt((int) (id >>> shift) & 0x3f));
    }
    return name.toString();
  }

  private void skipModule() {
    while (true) {
      long kind = source.length();
      if (kind < MODULE_END || kind > MODULE_STRING) {
        throw new CorruptException("a module's content of the kind " + kind);
      }
      switch ((int) kind) {
        case MODULE_END -> {
          return;
        }
        case MODULE_SIGNED, MODULE_UNSIGNED -> source.length();
        case MODULE_FLOAT -> source.raw(Float.BYTES);
        case MODULE_DOUBLE -> source.raw(Double.BYTES);
        default -> source.string();
      }
    }
  }

  /** Strings up to this length are read too, though none may grow so long. */
  public RdbFile withStringsUpTo(int bytes) {
    source.longestBytes = Math.max(source.longestBytes, bytes);
    return this;
  }
}
