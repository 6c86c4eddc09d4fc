package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.ForwardedRequest.Kind;
import io.flotilla.node.shard.LocalReader;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.log.BatchItem;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Collects a connection's consecutive reads for this node's own replica of a shard. */
final class LocalRun {
  private static final int MAX_READS = 64;

  private final GroupId group;
  private final LocalReader reader;
  private final List<LocalReader.Read> reads = new ArrayList<>(1);

  private LocalRun(GroupId group, LocalReader reader) {
    this.group = group;
    this.reader = reader;
  }

  /**
   * Returns an empty run, or null if the request must be forwarded. Only a leader tracks reads for
   * caches.
   */
  static @Nullable LocalRun beginning(ForwardedRequest first, Forwarder forwarder) {
    GroupId group = first.kind() == Kind.READ && !first.isTracked() ? first.route() : null;
    LocalReader reader = group == null ? null : forwarder.localReader(group);
    return group != null
            && reader != null
            && reader.isEnabled()
            && first.replyCapacity() == ReplyCapacity.ANY
        ? new LocalRun(group, reader)
        : null;
  }

  /** Returns whether the request has joined the run. */
  boolean tryAdd(ForwardedRequest request, Call call) {
    LocalReader.Read read =
        reads.size() < MAX_READS
                && request.kind() == Kind.READ
                && !call.cached()
                && group.equals(request.route())
                && !request.needsCoordinator()
                && call.item() instanceof BatchItem.Single single
            ? reader.prepare(single.argv(), call.scope(), call.usesKeys())
            : null;
    return read != null && (!reads.isEmpty() || reader.isAvailable()) && reads.add(read);
  }

  boolean isEmpty() {
    return reads.isEmpty();
  }

  /** See {@link LocalReader#read}. */
  void start(ConnectionLoop loop, Consumer<LocalReader.Result> callback) {
    reader.read(reads, loop, callback);
  }
}
