package io.flotilla.node.metadata;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Deque;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.jspecify.annotations.Nullable;

/**
 * Test-controlled metadata log: it may or may not lead, and it can apply a proposal, lose it or
 * never complete it.
 */
public final class FakeLog implements ShardLog {
  public static final GroupId GROUP = new GroupId(new UUID(7, 7));

  private final NodeId self;
  public final Deque<Proposal> proposed = new ConcurrentLinkedDeque<>();
  public volatile boolean leading = true;

  /** Whether proposals are applied immediately; otherwise they wait in {@link #proposed}. */
  public volatile boolean applies;

  private long index;
  private @Nullable MetadataGroup group;

  public FakeLog(NodeId self) {
    this.self = self;
  }

  /** Creates a metadata group on this log. */
  public MetadataGroup group(ClusterViews views, LeaderHints hints) {
    MetadataGroup created =
        new MetadataGroup(
            this, views, hints, (checkId, at, digest) -> {}, Membership::getDefaultInstance);
    group = created;
    return created;
  }

  /** Commits and applies a proposal here. */
  public synchronized void apply(Proposal proposal) {
    if (group != null) {
      group.apply(1, ++index, proposal.entry(), proposal);
    }
  }

  /** Applies an entry that some other node proposed. */
  public synchronized void apply(MetadataEntry entry) {
    if (group != null) {
      group.apply(1, ++index, entry.toByteString().asReadOnlyByteBuffer(), null);
    }
  }

  @Override
  public void propose(Proposal proposal) {
    if (!leading) {
      proposal.rejected(Proposal.Rejection.NOT_LEADER);
    } else if (applies) {
      apply(proposal);
    } else {
      proposed.add(proposal);
    }
  }

  @Override
  public GroupId group() {
    return GROUP;
  }

  @Override
  public NodeId self() {
    return self;
  }

  @Override
  public long currentTerm() {
    return 1;
  }

  @Override
  public boolean isLeaderReady() {
    return leading;
  }

  @Override
  public boolean isLeader() {
    return leading;
  }

  @Override
  public synchronized long committedIndex() {
    return index;
  }

  @Override
  public synchronized LogPosition lastApplied() {
    return new LogPosition(1, index);
  }

  @Override
  public @Nullable LeaderHint leader() {
    return leading ? new LeaderHint(1, self) : null;
  }

  @Override
  public Voters voters() {
    return new Voters(Set.of(self), Set.of());
  }

  @Override
  public int followersPersisted(long at) {
    return 0;
  }

  @Override
  public void stepDown(String reason) {
    leading = false;
  }
}
