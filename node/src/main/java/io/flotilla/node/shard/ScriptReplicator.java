package io.flotilla.node.shard;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.log.LogEntry;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Writes the scripts that EVAL_RO has cached on the leader to the log. The read does not wait for
 * the entry, which still precedes the client's next write, because internal entries overtake
 * batches. After a failed proposal, the script's next use proposes it again.
 *
 * <p>Confined to the shard loop.
 */
final class ScriptReplicator {
  /** Beyond either limit, scripts gather for the next entry. */
  private static final int MAX_ENTRIES_IN_FLIGHT = 32;

  private static final long MAX_BYTES_IN_FLIGHT = 1 << 20;

  private final ShardReplica shard;
  private final ShardStateMachine machine;
  private final Set<ByteString> inFlight = new HashSet<>();
  private int entries;
  private long bytes;

  ScriptReplicator(ShardReplica shard, ShardStateMachine machine) {
    this.shard = shard;
    this.machine = machine;
  }

  void propose() {
    while (shard.leadsOnLoop() && entries < MAX_ENTRIES_IN_FLIGHT && bytes < MAX_BYTES_IN_FLIGHT) {
      List<ByteString> texts = machine.localScripts().takeUnproposed();
      if (texts.isEmpty()) {
        return;
      }
      List<ByteString> unsent = texts.stream().filter(text -> !inFlight.contains(text)).toList();
      if (!unsent.isEmpty()) {
        propose(unsent);
      }
    }
  }

  private void propose(List<ByteString> texts) {
    long size = texts.stream().mapToLong(ByteString::size).sum();
    inFlight.addAll(texts);
    entries++;
    bytes += size;
    Runnable onCompletion =
        () -> {
          texts.forEach(inFlight::remove);
          entries--;
          bytes -= size;
          propose();
        };
    var unused =
        shard
            .propose(timestamp -> new LogEntry.Scripts(timestamp, texts))
            .whenComplete((position, failure) -> shard.executeIfOpen(onCompletion));
  }
}
