package io.flotilla.node.raft;

import io.flotilla.node.raft.storage.LogSegmentParser;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;

/**
 * The Raft server settings that an operator may change; the rest are fixed and explained in {@link
 * RatisSettings}.
 *
 * @param transport the transport between replicas
 * @param electionTimeoutMin the minimum time that a follower waits for its leader before it
 *     campaigns
 * @param electionTimeoutMax the maximum; also how long a leader may be out of contact with a quorum
 * @param firstElectionTimeoutMin like {@code electionTimeoutMin}, for the first election after
 *     startup, when all replicas are waiting
 * @param firstElectionTimeoutMax like {@code electionTimeoutMax}, for the first election after
 *     startup
 * @param spareLag how long a busy leader batches entries for followers that are not needed for the
 *     quorum; zero sends every entry to all followers immediately
 * @param entryBytesMax the largest entry; each group has a write buffer slightly larger than this;
 *     may be raised, but not lowered below an entry already in a log
 * @param segmentBytes the size at which a log segment is rolled; the unit of purging
 * @param logCacheBytesMax how much of each group's log is cached in memory for lagging followers
 * @param allLogCachesBytesMax what two segments of every group may take together
 * @param snapshotLogBytes a snapshot is taken when the log has grown by this much, or by {@code
 *     snapshotLogPercent} of the last snapshot's size if that is larger
 * @param snapshotEntries a snapshot is taken after this many entries, which limits replay on
 *     restart; see {@link SnapshotPolicy} for large shards
 * @param preservedEntries how many entries before a snapshot stay in the log, so that a slightly
 *     lagging follower needs no snapshot
 * @param preservedBytes the most that those entries may take
 * @param keepForFollowers whether a leader keeps the entries that an absent or slow follower lacks,
 *     up to the size of a snapshot
 * @param freeDiskBytesMin the free disk space required to open a log
 */
@RecordBuilder
public record RaftSettings(
    Transport transport,
    Duration electionTimeoutMin,
    Duration electionTimeoutMax,
    Duration firstElectionTimeoutMin,
    Duration firstElectionTimeoutMax,
    Duration spareLag,
    int entryBytesMax,
    long segmentBytes,
    long logCacheBytesMax,
    long allLogCachesBytesMax,
    long snapshotLogBytes,
    int snapshotLogPercent,
    long snapshotEntries,
    long preservedEntries,
    long preservedBytes,
    boolean keepForFollowers,
    long freeDiskBytesMin)
    implements RaftSettingsBuilder.With {

  /** The transport between replicas. */
  public enum Transport {
    /**
     * {@code RaftLinks}: one connection per pair of nodes and few context switches; the default.
     */
    LINKS,
    /** Ratis's own streams over HTTP/2. */
    GRPC
  }

  private static final int KIB = 1024;
  private static final int MIB = 1024 * KIB;

  /** Below this, scheduling noise rather than failures triggers elections. */
  private static final Duration MIN_ELECTION_TIMEOUT = Duration.ofMillis(50);

  /** Below this no reasonable command fits. */
  private static final int MIN_ENTRY_BYTES = 64 * KIB;

  public RaftSettings {
    check(
        electionTimeoutMin.compareTo(MIN_ELECTION_TIMEOUT) >= 0,
        "election-timeout-min is below " + MIN_ELECTION_TIMEOUT);
    check(
        electionTimeoutMax.compareTo(electionTimeoutMin) > 0,
        "election-timeout-max is not above election-timeout-min");
    check(
        firstElectionTimeoutMin.compareTo(MIN_ELECTION_TIMEOUT) >= 0,
        "first-election-timeout-min is below " + MIN_ELECTION_TIMEOUT);
    check(
        firstElectionTimeoutMax.compareTo(firstElectionTimeoutMin) > 0,
        "first-election-timeout-max is not above first-election-timeout-min");
    check(
        entryBytesMax >= MIN_ENTRY_BYTES && entryBytesMax <= LogSegmentParser.MAX_ENTRY_BYTES,
        "entry-bytes-max is not within "
            + MIN_ENTRY_BYTES
            + " to "
            + LogSegmentParser.MAX_ENTRY_BYTES);
    check(!spareLag.isNegative(), "spare-lag is negative");
    check(segmentBytes >= 2L * entryBytesMax, "segment-bytes is below two entries");
    check(segmentBytes <= Integer.MAX_VALUE, "segment-bytes is above 2 GiB");
    check(logCacheBytesMax >= entryBytesMax, "log-cache-bytes-max is below one entry");
    check(snapshotLogBytes > 0, "snapshot-log-bytes is not positive");
    check(snapshotLogPercent > 0, "snapshot-log-percent is not positive");
    check(snapshotEntries > 0, "snapshot-entries is not positive");
    check(preservedEntries >= 0, "preserved-entries is negative");
    check(preservedBytes >= 0, "preserved-bytes is negative");
    check(freeDiskBytesMin >= 0, "free-disk-bytes-min is negative");
  }

  /**
   * The defaults, measured on small hosts: failover within 0.9 to 1.5 s and no spurious elections
   * under load. Election timeouts of 150 to 300 ms lost a leader during JIT compilation; with 1 to
   * 2 s, failover takes 1.4 to 3.2 s.
   */
  public static RaftSettings defaults() {
    return new RaftSettings(
        Transport.LINKS,
        Duration.ofMillis(500),
        Duration.ofMillis(1000),
        Duration.ofMillis(150),
        Duration.ofMillis(300),
        Duration.ofMillis(25),
        9 * MIB,
        20L * MIB,
        32L * MIB,
        Long.MAX_VALUE,
        64L * MIB,
        50,
        1_000_000,
        2_000,
        64L * MIB,
        true,
        64L * MIB);
  }

  /** The size at which segments are rolled on a node with this many groups. */
  long segmentBytes(int groups) {
    return Math.min(segmentBytes, Math.max(MIB, allLogCachesBytesMax / 2 / Math.max(1, groups)));
  }

  /** These settings with other election timeouts. */
  public RaftSettings withElectionTimeouts(Duration min, Duration max) {
    return with().electionTimeoutMin(min).electionTimeoutMax(max).build();
  }

  /** These settings with smaller log files and earlier snapshots. */
  public RaftSettings withLog(
      int entryBytes, long segment, long snapshotBytes, long entries, long preserved) {
    return with()
        .entryBytesMax(entryBytes)
        .segmentBytes(segment)
        .snapshotLogBytes(snapshotBytes)
        .snapshotEntries(entries)
        .preservedEntries(preserved)
        .build();
  }

  private static void check(boolean valid, String message) {
    if (!valid) {
      throw new IllegalArgumentException(message);
    }
  }
}
