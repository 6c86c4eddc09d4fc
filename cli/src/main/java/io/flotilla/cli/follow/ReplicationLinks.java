package io.flotilla.cli.follow;

import static java.util.Objects.requireNonNull;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.redis.ChangeListener;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ReplicationLink;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.proto.follow.StreamPosition;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * One replication link for each master process of the source. If the source refuses replication,
 * there are no links, and the positions only identify the masters. Not thread-safe.
 */
final class ReplicationLinks implements AutoCloseable {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(2);

  private final RedisSource source;
  private final ChangeListener listener;

  /** By run ID. */
  private final Map<String, ReplicationLink> links = new LinkedHashMap<>();

  /** The positions of the masters that have no link at the moment. */
  private final Map<String, StreamPosition> saved = new HashMap<>();

  private boolean refused;

  ReplicationLinks(RedisSource source, ChangeListener listener, List<StreamPosition> from) {
    this.source = source;
    this.listener = listener;
    from.forEach(position -> saved.put(position.getRunId(), position));
  }

  private Set<String> runIds() {
    return source.masters().stream().map(ServerInfo::runId).collect(Collectors.toSet());
  }

  /** Whether a process that was followed is missing from the source's last refresh. */
  boolean hasLostMaster() {
    return !runIds().containsAll(links.keySet()) || !runIds().containsAll(saved.keySet());
  }

  /**
   * Disconnects from a master that is shutting down: it would pause writes and wait for the link.
   */
  void leaveStoppingMasters() throws IOException {
    List<ServerInfo> stopping =
        source.masters().stream()
            .filter(master -> master.fields().containsKey("shutdown_in_milliseconds"))
            .toList();
    for (ServerInfo master : stopping) {
      ReplicationLink link = links.remove(master.runId());
      if (link != null) {
        saved.put(master.runId(), link.position());
        link.close();
      }
    }
    if (!stopping.isEmpty()) {
      throw new IOException("the source at " + stopping.getFirst().address() + " is shutting down");
    }
  }

  /** Starts and stops links to match the source's last refresh. */
  void update() throws IOException {
    if (refused) {
      saved.clear();
      runIds().forEach(id -> saved.put(id, StreamPosition.newBuilder().setRunId(id).build()));
      source.announceScanner();
      return;
    }
    for (String runId : List.copyOf(links.keySet())) {
      if (!runIds().contains(runId)) {
        requireNonNull(links.remove(runId)).close();
      }
    }
    for (ServerInfo master : source.masters()) {
      StreamPosition from =
          saved.getOrDefault(
              master.runId(), StreamPosition.newBuilder().setRunId(master.runId()).build());
      links
          .computeIfAbsent(
              master.runId(),
              id -> ReplicationLink.start(source.connector(), master.address(), from, listener))
          .setAddress(master.address());
    }
    saved.clear();
    ServerInfo first = source.masters().getFirst();
    if (first.isFollowableFlotilla()) {
      ReplicationLink link = requireNonNull(links.get(first.runId()));
      source.readStreamOffset(link.position().getReplicationId());
    }
  }

  /** Reports the positions that a restart of this process would continue from. */
  void copied(List<StreamPosition> positions) {
    for (StreamPosition position : positions) {
      ReplicationLink link = links.get(position.getRunId());
      if (link != null) {
        link.copied(position);
      }
    }
  }

  /** Waits until the links have read what the masters had written at the last refresh. */
  boolean awaitOffsets(Duration timeout) throws IOException {
    if (refused) {
      return true;
    }
    Stopwatch waiting = new Stopwatch();
    for (ServerInfo master : source.masters()) {
      ReplicationLink link = requireNonNull(links.get(master.runId()));
      while (!link.isStreaming() || link.position().getOffset() < master.replicationOffset()) {
        if (waiting.exceeds(timeout)) {
          return false;
        }
        Pause.of(POLL_INTERVAL);
      }
    }
    return true;
  }

  boolean areStreaming() throws IOException {
    boolean all = true;
    for (ReplicationLink link : links.values()) {
      all &= link.isStreaming();
    }
    return all;
  }

  /** Waits until every master has accepted PSYNC, or one has refused it. */
  void awaitStreaming(FollowProgress progress) throws IOException {
    try {
      while (!areStreaming()) {
        progress.status("waiting for the source to start replication");
        Pause.of(POLL_INTERVAL);
      }
    } catch (CliException e) {
      if (!e.reason().equals(ReplicationLink.REFUSED)) {
        throw e;
      }
      progress.event(e.userMessage() + " Keys are copied and compared with SCAN and DUMP alone.");
      close();
      links.clear();
      refused = true;
      update();
    }
  }

  boolean areRefused() {
    return refused;
  }

  /** The number of deletions in copied databases, including expirations and evictions. */
  long deletions() {
    return links.values().stream().mapToLong(ReplicationLink::deletions).sum();
  }

  /** Whether these are still the only masters, and no client has written to them since. */
  boolean areUnchangedSince(List<ServerInfo> masters) {
    return masters.size() == links.size()
        && masters.stream()
            .allMatch(master -> {
              ReplicationLink link = links.get(master.runId());
              return link != null && link.lastWriteOffset() <= master.replicationOffset();
            });
  }

  List<StreamPosition> positions() {
    return refused
        ? List.copyOf(saved.values())
        : links.values().stream().map(ReplicationLink::position).toList();
  }

  @Override
  public void close() {
    links.values().forEach(ReplicationLink::close);
  }
}
