package io.flotilla.node.replicas;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A state machine decorator that records each entry and snapshot in an {@link ApplyProgressFile}
 * while processing it. An exception clears the marker, because the node reports that failure
 * itself.
 */
public final class ApplyTrackingStateMachine extends ForwardingStateMachine {
  private final ApplyProgressFile marker;

  public ApplyTrackingStateMachine(ReplicatedStateMachine machine, ApplyProgressFile marker) {
    super(machine);
    this.marker = marker;
  }

  @Override
  public void apply(long term, long index, ByteBuffer entry, @Nullable Proposal own) {
    marker.beginApply(term, index);
    try {
      super.apply(term, index, entry, own);
    } finally {
      marker.end();
    }
  }

  @Override
  public void restore(LogPosition position, InputStream snapshot) throws IOException {
    marker.beginSnapshotLoad(position.term(), position.index());
    try {
      super.restore(position, snapshot);
    } finally {
      marker.end();
    }
  }
}
