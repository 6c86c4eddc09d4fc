package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import java.util.Map;

/**
 * Size limits of the compact encodings, with Redis's setting names and defaults. They are
 * replicated, because they determine the reply of {@code OBJECT ENCODING} and an encoding never
 * converts back automatically.
 *
 * @param hashMaxListpackEntries {@code hash-max-listpack-entries}
 * @param hashMaxListpackValue {@code hash-max-listpack-value}, bytes
 * @param listMaxListpackSize {@code list-max-listpack-size}: if positive, elements per node; −1 to
 *     −5 mean 4 to 64 KiB per node
 * @param listCompressDepth {@code list-compress-depth}; only reported, since Flotilla does not
 *     compress
 * @param setMaxIntsetEntries {@code set-max-intset-entries}
 * @param setMaxListpackEntries {@code set-max-listpack-entries}
 * @param setMaxListpackValue {@code set-max-listpack-value}, bytes
 * @param zsetMaxListpackEntries {@code zset-max-listpack-entries}
 * @param zsetMaxListpackValue {@code zset-max-listpack-value}, bytes
 * @param streamNodeMaxBytes {@code stream-node-max-bytes}
 * @param streamNodeMaxEntries {@code stream-node-max-entries}
 * @param streamIdmpDuration {@code stream-idmp-duration}, seconds
 * @param streamIdmpMaxSize {@code stream-idmp-maxsize}
 * @param hllSparseMaxBytes {@code hll-sparse-max-bytes}
 */
public record EncodingLimits(
    int hashMaxListpackEntries,
    int hashMaxListpackValue,
    int listMaxListpackSize,
    int listCompressDepth,
    int setMaxIntsetEntries,
    int setMaxListpackEntries,
    int setMaxListpackValue,
    int zsetMaxListpackEntries,
    int zsetMaxListpackValue,
    int streamNodeMaxBytes,
    int streamNodeMaxEntries,
    int streamIdmpDuration,
    int streamIdmpMaxSize,
    int hllSparseMaxBytes) {
  /** Redis 7.2's defaults. */
  public static final EncodingLimits DEFAULT =
      new EncodingLimits(512, 64, -2, 0, 512, 128, 64, 128, 64, 4096, 100, 100, 100, 3000);

  /** The default of {@code hash-max-listpack-entries}, which was lower than Redis's at level 1. */
  public static int defaultHashEntries(int featureLevel) {
    return featureLevel < 2 ? 128 : DEFAULT.hashMaxListpackEntries;
  }

  /** Reads the limits from settings with Redis's names. Missing settings keep their defaults. */
  public static EncodingLimits of(Map<String, String> settings, int featureLevel) {
    return new EncodingLimits(
        number(settings, "hash-max-listpack-entries", defaultHashEntries(featureLevel)),
        number(settings, "hash-max-listpack-value", DEFAULT.hashMaxListpackValue),
        number(settings, "list-max-listpack-size", DEFAULT.listMaxListpackSize),
        number(settings, "list-compress-depth", DEFAULT.listCompressDepth),
        number(settings, "set-max-intset-entries", DEFAULT.setMaxIntsetEntries),
        number(settings, "set-max-listpack-entries", DEFAULT.setMaxListpackEntries),
        number(settings, "set-max-listpack-value", DEFAULT.setMaxListpackValue),
        number(settings, "zset-max-listpack-entries", DEFAULT.zsetMaxListpackEntries),
        number(settings, "zset-max-listpack-value", DEFAULT.zsetMaxListpackValue),
        number(settings, "stream-node-max-bytes", DEFAULT.streamNodeMaxBytes),
        number(settings, "stream-node-max-entries", DEFAULT.streamNodeMaxEntries),
        number(settings, "stream-idmp-duration", DEFAULT.streamIdmpDuration),
        number(settings, "stream-idmp-maxsize", DEFAULT.streamIdmpMaxSize),
        number(settings, "hll-sparse-max-bytes", DEFAULT.hllSparseMaxBytes));
  }

  /**
   * A non-numeric setting keeps its default: every replica must interpret a log entry the same way,
   * whatever it contains.
   */
  private static int number(Map<String, String> settings, String name, int defaultValue) {
    String text = settings.get(name);
    if (text == null || text.length() > 10 || !Integers.isStrict(Ascii.bytes(text))) {
      return defaultValue;
    }
    long value = Integers.parseStrict(Ascii.bytes(text));
    return (int) Math.max(Integer.MIN_VALUE, Math.min(Integer.MAX_VALUE, value));
  }
}
