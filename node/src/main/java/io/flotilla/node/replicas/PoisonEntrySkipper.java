package io.flotilla.node.replicas;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import java.nio.ByteBuffer;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A state machine decorator that skips the log entries listed by an operator (decision 0013).
 *
 * <p>An entry that makes the state machine throw halts every replica, and again on every restart.
 * An entry listed in {@code raft.skip-entries} is treated like a Raft-internal entry: it changes
 * nothing, and its proposer is notified that it was definitely not applied. All replicas must skip
 * the same entries; one without the setting halts again, and one that has applied the entry has a
 * different digest.
 */
public final class PoisonEntrySkipper extends ForwardingStateMachine {
  private static final Logger log = LoggerFactory.getLogger(PoisonEntrySkipper.class);

  private final GroupId group;
  private final Set<LogPosition> skipped;

  public PoisonEntrySkipper(
      GroupId group, ReplicatedStateMachine machine, Set<LogPosition> skipped) {
    super(machine);
    this.group = group;
    this.skipped = Set.copyOf(skipped);
  }

  @Override
  public void apply(long term, long index, ByteBuffer entry, @Nullable Proposal own) {
    if (skipped.contains(new LogPosition(term, index))) {
      log.warn(
          "skipping entry {}/{}/{} because raft.skip-entries lists it; its commands are not"
              + " applied: group={}",
          group,
          term,
          index,
          group);
      pass(term, index);
      if (own != null) {
        own.unknown("an operator configured this entry to be skipped");
        own.overwritten();
      }
      return;
    }
    super.apply(term, index, entry, own);
  }
}
