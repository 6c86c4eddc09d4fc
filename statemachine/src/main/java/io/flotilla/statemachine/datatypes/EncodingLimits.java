package io.flotilla.statemachine.datatypes;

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
}
