package io.flotilla.node.archive.format;

import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.text.HistoryName;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.time.format.ResolverStyle;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The keys of one history's objects. They sort in time order, and a listing alone shows the
 * recoverable times and which segments have flushes.
 *
 * <pre>
 *   HISTORY/base/TIME/GROUP.PART
 *   HISTORY/base/TIME/manifest
 *   HISTORY/claim/REVISION-GENERATION-RANDOM
 *   HISTORY/log/GROUP/FIRST-LAST-TIME[.flush]
 *   HISTORY/metadata/VERSION-TIME
 *   HISTORY/probe/NAME
 *   HISTORY/started/GENERATION
 * </pre>
 */
public record ArchiveKeys(String directory) {
  private static final String MANIFEST = "manifest";
  private static final String FLUSH_SUFFIX = ".flush";
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss.SSS'Z'", Locale.ROOT)
          .withZone(ZoneOffset.UTC)
          .withResolverStyle(ResolverStyle.STRICT);
  private static final String TIME_GROUP = "(\\d{8}T\\d{6}\\.\\d{3}Z)";
  private static final Pattern BASE =
      Pattern.compile(TIME_GROUP + "/(" + MANIFEST + "|[^/]+\\.\\d{6,9})");
  private static final Pattern SEGMENT =
      Pattern.compile("([^/]+)/(\\d{18})-(\\d{18})-" + TIME_GROUP + "(\\.flush)?");
  private static final Pattern METADATA = Pattern.compile("(\\d{18})-" + TIME_GROUP);

  /** A manifest or a snapshot part. */
  public record BaseKey(String key, long timeMillis, boolean manifest) {}

  /**
   * A log segment. Segments from different leaders can overlap.
   *
   * @param timeMillis the latest timestamp of the shard's entries up to {@code lastIndex},
   *     corrected for the segment's clock skew
   */
  public record SegmentKey(
      String key,
      String groupId,
      long firstIndex,
      long lastIndex,
      long timeMillis,
      boolean hasFlush) {}

  /** A record of the metadata. */
  public record MetadataKey(String key, long version, long timeMillis) {}

  public HistoryName history() {
    return HistoryName.ofDirectory(directory);
  }

  public String claims() {
    return directory + "/claim/";
  }

  /** Returns a key that sorts just before the group's segments that begin at this index. */
  public String beforeSegments(String groupId, long firstIndex) {
    return log(groupId) + String.format(Locale.ROOT, "%018d", firstIndex);
  }

  public String bases() {
    return directory + "/base/";
  }

  public String logs() {
    return directory + "/log/";
  }

  public String log(String groupId) {
    return logs() + groupId + "/";
  }

  public String metadataRecords() {
    return directory + "/metadata/";
  }

  public String probes() {
    return directory + "/probe/";
  }

  public String markers() {
    return directory + "/started/";
  }

  /** The empty object by which nodes recognize the store in which archiving was started. */
  public String marker(long generation) {
    return markers() + generation;
  }

  public String base(long baseMillis) {
    return bases() + format(baseMillis) + "/";
  }

  public String manifest(long baseMillis) {
    return bases() + format(baseMillis) + "/" + MANIFEST;
  }

  public String part(long baseMillis, String groupId, int part) {
    return bases() + String.format(Locale.ROOT, "%s/%s.%06d", format(baseMillis), groupId, part);
  }

  /** Returns a segment's key; see {@link SegmentKey} for the time. */
  public String segment(LogSegment segment, long timeMillis) {
    return log(segment.getGroupId())
        + String.format(
            Locale.ROOT, "%018d-%018d-", segment.getFirstIndex(), segment.getLastIndex())
        + format(timeMillis)
        + (segment.getFlushesCount() > 0 ? FLUSH_SUFFIX : "");
  }

  public String metadata(long version, long timeMillis) {
    return metadataRecords() + String.format(Locale.ROOT, "%018d-%s", version, format(timeMillis));
  }

  /** Returns empty for a key that is not one of this history's base objects. */
  public Optional<BaseKey> parseBase(String key) {
    return match(key, bases(), BASE)
        .flatMap(m -> parse(m.group(1)).map(t -> new BaseKey(key, t, m.group(2).equals(MANIFEST))));
  }

  /** Returns empty for a key that is not one of this history's log segments. */
  public Optional<SegmentKey> parseSegment(String key) {
    return match(key, logs(), SEGMENT)
        .flatMap(m -> parse(m.group(4)).map(time -> segmentKey(key, m, time)));
  }

  /** Returns empty for a key that is not one of this history's metadata records. */
  public Optional<MetadataKey> parseMetadata(String key) {
    return match(key, metadataRecords(), METADATA)
        .flatMap(
            m -> parse(m.group(2)).map(t -> new MetadataKey(key, Long.parseLong(m.group(1)), t)));
  }

  private static SegmentKey segmentKey(String key, Matcher match, long timeMillis) {
    long first = Long.parseLong(match.group(2));
    long last = Long.parseLong(match.group(3));
    return new SegmentKey(key, match.group(1), first, last, timeMillis, match.group(5) != null);
  }

  private static Optional<Matcher> match(String key, String prefix, Pattern rest) {
    if (!key.startsWith(prefix)) {
      return Optional.empty();
    }
    return Optional.of(rest.matcher(key.substring(prefix.length()))).filter(Matcher::matches);
  }

  private static String format(long millis) {
    return TIME.format(Instant.ofEpochMilli(millis));
  }

  private static Optional<Long> parse(String time) {
    try {
      return Optional.of(Instant.from(TIME.parse(time)).toEpochMilli());
    } catch (DateTimeParseException e) {
      return Optional.empty();
    }
  }
}
