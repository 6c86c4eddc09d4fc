package io.flotilla.cli.follow;

import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Detects writes in the replication streams. There, a client's deletion looks like an expiration or
 * eviction, so the masters' statistics decide. Those cover all databases: if others are in use, or
 * calls go uncounted, deletions count as writes only if they remove a key without a TTL, outnumber
 * the server's expirations and evictions, or change more of Flotilla's unexpired data than
 * evictions explain.
 */
final class StreamWriteWatch implements WriteWatch {
  private static final Duration STREAM_WAIT = Duration.ofSeconds(30);

  private final RedisSource source;
  private final ReplicationLinks links;
  private final DatabaseMapping mapping;
  private final List<ServerInfo> start;
  private final boolean callsAreAmbiguous;
  private final boolean countsAllCalls;
  private final long persistentKeys;
  private final long deletionCalls;
  private final long streamDeletions;
  private final KeyCopier copier;
  private long earlierDifferences;

  /** Starts at the source's last refresh, which the links must match. */
  StreamWriteWatch(
      RedisSource source,
      ReplicationLinks links,
      KeyCopier copier,
      DatabaseMapping mapping,
      boolean callsAreAmbiguous,
      boolean countsAllCalls)
      throws IOException {
    this.source = source;
    this.links = links;
    this.copier = copier;
    this.mapping = mapping;
    this.callsAreAmbiguous = callsAreAmbiguous;
    this.countsAllCalls = countsAllCalls;
    this.persistentKeys = mapping.sum(source, ServerInfo::persistentKeys);
    this.start = source.masters();
    this.deletionCalls = source.deletionCalls();
    if (callsAreAmbiguous && !links.awaitOffsets(STREAM_WAIT)) {
      throw new IOException("the source does not send its replication stream");
    }
    this.streamDeletions = links.deletions();
  }

  @Override
  public void caughtUp() {
    earlierDifferences = copier.differences();
  }

  @Override
  public Optional<String> writes() throws IOException {
    if (!links.areUnchangedSince(start)) {
      return Optional.of("keys were changed");
    }
    boolean deleted =
        (!countsAllCalls || source.deletionCalls() != deletionCalls)
            && (!callsAreAmbiguous
                || mapping.sum(source, ServerInfo::persistentKeys) < persistentKeys
                || hasUnexplainedDeletions());
    return deleted ? Optional.of("keys or fields were deleted") : Optional.empty();
  }

  private boolean hasUnexplainedDeletions() throws IOException {
    // The statistics are read last, so that they cover all of these deletions.
    long unexplained = links.deletions() - streamDeletions;
    long unexpired = Math.min(unexplained, copier.differences() - earlierDifferences);
    for (ServerInfo master : start) {
      ServerInfo now = source.info(master.address(), "stats");
      unexpired -= now.number("evicted_keys") - master.number("evicted_keys");
      unexplained -= removals(now) - removals(master);
    }
    return unexplained > 0 || unexpired > 0;
  }

  private static long removals(ServerInfo master) {
    return Stream.of("expired_keys", "evicted_keys", "expired_subkeys", "expired_fields")
        .mapToLong(master::number)
        .sum();
  }
}
