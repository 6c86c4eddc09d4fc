package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replicas whose files were damaged at startup, until they are rebuilt (decision 0033).
 *
 * <pre>
 *   damaged ─▶ empty, behind a closed fence ─▶ removed from the group ─▶ fence at the removal ─▶ added ─▶ released
 * </pre>
 *
 * <p>Invariant: a replica that lost its log or vote accepts no Raft request while its group counts
 * it. The damaged files are kept in {@code quarantine/<group>}, and that directory is the durable
 * record of the state. After a restart, a replica that has not reached its {@link RejoinFence}
 * begins again.
 *
 * <p>Thread-safe.
 */
public final class Quarantine {
  private static final Logger log = LoggerFactory.getLogger(Quarantine.class);

  private static final String DIRECTORY = "quarantine";

  private final Path directory;
  private final GroupDirectories replicas;
  private final Map<GroupId, String> findings = new ConcurrentHashMap<>();
  private final LongAdder added = new LongAdder();

  Quarantine(Path raftDirectory, GroupDirectories replicas) throws IOException {
    this.directory = raftDirectory.resolve(DIRECTORY).toAbsolutePath();
    this.replicas = replicas;
    for (Path kept : DurableFiles.list(directory)) {
      GroupDirectories.groupId(kept)
          .ifPresent(group -> findings.put(group, "its damaged files are in " + kept));
    }
  }

  /** The damaged files of a quarantined replica. */
  GroupDirectory damagedFiles(GroupId group) {
    return new GroupDirectory(group, directory);
  }

  public boolean contains(GroupId group) {
    return findings.containsKey(group);
  }

  /** The quarantined groups, each with a description of the damage. */
  public Map<GroupId, String> findings() {
    return Map.copyOf(findings);
  }

  /** How many replicas this process has quarantined. */
  public long added() {
    return added.sum();
  }

  /** Moves the files of a replica that is not open. */
  void add(GroupId group, CorruptStorageException damage) throws IOException {
    Path kept = directory.resolve(group.toString());
    if (contains(group)) {
      replicas.markForDeletion(group); // The first copy is the one with acknowledged entries.
    } else {
      moveAside(group);
    }
    findings.put(group, damage.finding());
    added.increment();
    log.error(
        "quarantined a damaged replica; it does not vote until it has been rebuilt from the"
            + " other replicas: group={} movedTo={} cause={}. Check this node's disk",
        group,
        kept,
        damage.finding());
  }

  /** Durably records a quarantine, with the replica's files if there are any. */
  void moveAside(GroupId group) throws IOException {
    DurableFiles.createDirectory(directory);
    DurableFiles.syncDirectory(DurableFiles.parent(directory));
    Path root = replicas.of(group).root();
    if (Files.notExists(root)) {
      DurableFiles.createDirectory(damagedFiles(group).root());
      DurableFiles.syncDirectory(directory);
    } else {
      DurableFiles.move(root, damagedFiles(group).root());
    }
    replicas.forget(group);
  }

  /** Creates the empty replicas that are missing. Call before Ratis opens any. */
  void createEmptyReplicas() throws IOException {
    for (GroupId group : findings.keySet()) {
      GroupDirectory replica = replicas.of(group);
      if (!Files.exists(replica.root())) {
        replica.create();
        replica.rejoinFence().write(RejoinFence.CLOSED);
      }
    }
  }

  /** Whether the replica still rejects all requests, because its group may count it. */
  public boolean awaitsRemoval(GroupId group) throws IOException {
    return contains(group) && replicas.of(group).rejoinFence().read().equals(RejoinFence.CLOSED);
  }

  /**
   * Lets the empty replica catch up.
   *
   * @param fence a committed entry at which this node was not a member, confirmed since it started
   */
  public synchronized void admit(GroupId group, LogPosition fence) throws IOException {
    if (awaitsRemoval(group)) {
      replicas.of(group).rejoinFence().write(fence);
    }
  }

  /**
   * Marks the damaged files for deletion, once the replica is rebuilt or no longer assigned here.
   */
  public synchronized void release(GroupId group) throws IOException {
    if (contains(group)) {
      replicas.markForDeletion(directory.resolve(group.toString()));
      findings.remove(group);
    }
  }
}
