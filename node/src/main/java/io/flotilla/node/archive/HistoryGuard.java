package io.flotilla.node.archive;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveKeys.MetadataKey;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this node from writing to a history that another copy of the cluster has continued, for one
 * generation. Thread-safe; methods block.
 *
 * <p>A node stores a {@linkplain Claims claim} before its first upload, and before each manifest
 * and metadata record. It lists the claims afterward, so of two copies that claim at once, at least
 * one sees the other. A copy of a running node can have all claims, and is left to {@link
 * StoredLogCheck}. So can a copy of a stopped cluster: see {@link WriterAddresses}.
 */
final class HistoryGuard {
  private static final Logger log = LoggerFactory.getLogger(HistoryGuard.class);

  /** How long the first claim waits for the other logs and nodes, once one log is checked. */
  static final Duration CHECK_WAIT = Duration.ofSeconds(15);

  private final ArchiveWriter writer;
  private final ArchiveContext context;
  private final ReentrantLock claiming = new ReentrantLock();
  private OptionalLong waitingSinceNanos = OptionalLong.empty();

  /** A claim that is committed but not stored. Retries reuse it, which spares the metadata log. */
  private String pending = "";

  private volatile boolean claimed;

  HistoryGuard(ArchiveWriter writer, ArchiveContext context) {
    this.writer = writer;
    this.context = context;
  }

  ArchiveWriter writer() {
    return writer;
  }

  boolean hasClaimed() {
    return claimed;
  }

  /** Returns whether this node may upload now, after making its first claim if necessary. */
  boolean mayWrite() throws IOException, InterruptedException {
    ArchiveConfig config = context.cluster().known().getArchive();
    if (config.hasNextHistory()) {
      leave(config.getNextHistory().getCause());
      return false;
    }
    if (claimed) {
      return true;
    }
    claiming.lockInterruptibly();
    try {
      return claimed || (checkClaims() && checkMetadata() && checkNodes() && claim());
    } finally {
      claiming.unlock();
    }
  }

  /** Returns whether all stored claims are the cluster's own, and otherwise leaves the history. */
  boolean checkClaims() throws IOException {
    return check(storedClaims());
  }

  private List<String> storedClaims() throws IOException {
    return writer.store().children(writer.keys().claims()).stream()
        .filter(Claims::isClaim)
        .toList();
  }

  private boolean check(List<String> stored) throws IOException {
    if (Claims.areOwn(stored, context.cluster().known().getArchive())
        || Claims.areOwn(stored, context.cluster().latest().getArchive())) {
      return true;
    }
    leave("another copy of the cluster has written to the archive");
    return false;
  }

  /** Release 0.2.0 stores metadata records without claims. */
  private boolean checkMetadata() throws IOException {
    ArchiveKeys keys = writer.keys();
    String known = keys.metadata(context.cluster().latest().getVersion() + 1, 0);
    long stored =
        writer.store().listAfter(keys.metadataRecords(), known, 1).stream()
            .flatMap(object -> keys.parseMetadata(object.key()).stream())
            .mapToLong(MetadataKey::version)
            .max()
            .orElse(0);
    if (stored == 0 || stored <= context.cluster().latest().getVersion()) {
      return true;
    }
    leave("the archive has newer metadata than the cluster");
    return false;
  }

  /** One shard must not extend a history that the check of another is about to reject. */
  private boolean checkNodes() throws IOException, InterruptedException {
    MetadataState state = context.cluster().known();
    ClusterProgress progress = ClusterProgress.collect(context.cluster(), state);
    if (waitingSinceNanos.isEmpty() && progress.isAnyLogChecked()) {
      waitingSinceNanos = OptionalLong.of(context.nanoTime());
    }
    boolean waited =
        waitingSinceNanos.isPresent()
            && context.hasElapsed(CHECK_WAIT, waitingSinceNanos.getAsLong());
    Map<String, Integer> running = new HashMap<>(progress.addressHashes());
    running.put(context.nodeId(), context.addressHash());
    if (!WriterAddresses.haveAllChanged(state.getArchive(), running) || storedClaims().isEmpty()) {
      return waited || progress.areLogsChecked();
    }
    if (waited || running.size() == state.getNodesCount()) {
      leave("the addresses of all running nodes have changed");
    }
    return false;
  }

  /** Stores a claim that all earlier copies lack. Returns false if the generation has ended. */
  boolean claim() throws IOException {
    claiming.lock();
    try {
      List<String> before = storedClaims();
      if (!check(before) || !commitClaim()) {
        return false;
      }
      String name = pending;
      writer.write(writer.keys().claims() + name, new byte[0]);
      pending = "";
      if (!checkClaims()) {
        return false;
      }
      claimed = true;
      deleteOlder(before, name);
      return true;
    } finally {
      claiming.unlock();
    }
  }

  private boolean commitClaim() throws IOException {
    ArchiveConfig result =
        context
            .cluster()
            .update(config -> {
              if (!isCurrent(config) || config.getClaimsList().contains(pending)) {
                return config;
              }
              ArchiveConfig next = WriterAddresses.withOwn(Claims.withNew(config), context);
              pending = next.getClaimsList().getLast();
              return next;
            });
    return isCurrent(result);
  }

  private boolean isCurrent(ArchiveConfig config) {
    return config.getGeneration() == writer.generation() && !config.hasNextHistory();
  }

  private void deleteOlder(List<String> claims, String newest) {
    try {
      for (String name : claims) {
        if (name.compareTo(newest) < 0) {
          writer.store().delete(writer.keys().claims() + name);
        }
      }
    } catch (IOException e) {
      log.debug("cannot delete an old claim, which the next claim does", e);
    }
  }

  /** Moves the cluster to a new history, unless the generation has ended. */
  void leave(String cause) throws IOException {
    writer.requireMarker();
    HistoryChange change = new HistoryChange(context, writer.generation());
    if (change.propose(cause)) {
      if (claimed) {
        // This node's uploads may contradict those of a writer that has not noticed them.
        writer.write(writer.keys().claims() + Claims.CLOSING, new byte[0]);
      }
      change.complete();
    }
  }
}
