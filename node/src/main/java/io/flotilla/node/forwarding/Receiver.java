package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.LocalReader;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The leader's side of forwarding: executes the runs of all origins on this node's shards. Every
 * node has one, whether or not it has a plain port.
 *
 * <p>Confined to the home loop.
 */
public final class Receiver {
  /** The rejection by a node that is not the ready leader. Origins compare it. */
  static final Failure.NotReady ELECTION = new Failure.NotReady(ProtocolMessage.ELECTION.text());

  /** Identifies an attempt among those of one origin. */
  private record Attempt(GroupId group, long number) {}

  final ConnectionLoop home;
  final CommandTable table;
  final Admission admission;
  private final Function<GroupId, @Nullable ShardReplica> shards;
  private final RunMemory runMemory;
  final TrackingRelay tracking;

  /**
   * Creates a receiver without origins.
   *
   * @param shards returns this node's replica of a shard, or null
   */
  public Receiver(
      ConnectionLoop home,
      Function<GroupId, @Nullable ShardReplica> shards,
      CommandTable table,
      Admission admission,
      RunMemory runMemory,
      TrackingRelay tracking) {
    this.home = home;
    this.shards = shards;
    this.table = table;
    this.admission = admission;
    this.runMemory = runMemory;
    this.tracking = tracking;
  }

  /** The term of this node's current replica; that of a replaced one has stopped advancing. */
  long originTerm(GroupId group) {
    ShardReplica shard = shards.apply(group);
    return shard == null ? OriginTerm.NONE : shard.originTerm();
  }

  /** Thread-safe. */
  @Nullable LocalReader localReader(GroupId group) {
    ShardReplica shard = shards.apply(group);
    return shard == null ? null : shard.localReader();
  }

  /** Starts serving an origin that responses reach over this link. */
  Origin open(NodeId node, Link link) {
    return new Origin(node, link);
  }

  /** One origin, for as long as its link is open. */
  final class Origin {
    final NodeId node;
    final Link link;
    final RunMemory.Account memory;

    /** When the last step from its coordinator arrived. Also read on the shard loops. */
    volatile long lastStepNanos;

    /** The runs without a result. */
    private final Map<Attempt, ReceivedRun> runs = new HashMap<>();

    private Origin(NodeId node, Link link) {
      this.node = node;
      this.link = link;
      this.memory = runMemory.open(link.isLocal());
    }

    void onMessage(Message.ToLeader message) {
      switch (message) {
        case Message.Execute execute -> execute(execute);
        case Message.Withdraw withdraw -> {
          ReceivedRun run = runs.get(new Attempt(withdraw.group(), withdraw.attempt()));
          if (run != null) {
            run.withdraw();
          }
        }
        case Message.OpenSender open -> openSender(open);
        case Message.CountReplicas count -> countReplicas(count);
        case Message.Track track -> tracking.subscribe(this, track.on());
      }
    }

    private void execute(Message.Execute execute) {
      ShardReplica shard = shards.apply(execute.group());
      boolean chained = execute.numbers() != null && execute.numbers().predecessor() != 0;
      if (shard == null || !shard.isLeading() || (chained && !shard.features().supportsChains())) {
        link.send(
            new Message.Result(
                execute.group(),
                execute.attempt(),
                0,
                List.of(),
                Message.End.REJECTED,
                ELECTION.reason()));
        return;
      }
      RunMemory.Claim claim = RunMemory.Claim.of(execute);
      MemoryRejection rejection = memory.reserve(claim);
      if (rejection != null) {
        memory.reject(rejection, claim, link);
        return;
      }
      ReceivedRun run = new ReceivedRun(Receiver.this, this, shard, execute, claim);
      runs.put(new Attempt(execute.group(), execute.attempt()), run);
      run.startWhenPossible();
    }

    void sendResult(Message.Execute execute, Message.Result result) {
      runs.remove(new Attempt(execute.group(), execute.attempt()));
      tracking.sendPending();
      if (StepClass.of(execute.calls().getFirst()) == StepClass.NONE) {
        link.sendInTurn(result, execute.numbers() != null);
      } else {
        link.send(result); // Its coordinator has reserved memory, and may hold locks.
      }
    }

    private void openSender(Message.OpenSender open) {
      ShardReplica shard = shards.apply(open.group());
      CompletableFuture<Long> id =
          shard == null
              ? CompletableFuture.completedFuture(0L)
              : shard.openSender(node, open.incarnation()).exceptionally(notApplied -> 0L);
      var unused =
          id.thenAcceptAsync(
              sender -> link.send(new Message.SenderOpened(open.group(), sender)), home::execute);
    }

    private void countReplicas(Message.CountReplicas count) {
      ShardReplica shard = shards.apply(count.group());
      if (shard != null && shard.isLeading()) {
        long index = count.index();
        ReplicaCounts counts =
            index < 0
                ? ReplicaCounts.NONE
                : new ReplicaCounts(shard.replicasPersisted(index), shard.replicasApplied(index));
        tracking.sendPending();
        link.send(new Message.ReplicasCounted(count.group(), index, counts));
      }
    }

    /** Ends the waits of the origin's clients, so that a dead node takes no further elements. */
    void closed() {
      memory.closed();
      tracking.subscribe(this, false);
      runs.values().stream().filter(ReceivedRun::mayBlock).toList().forEach(ReceivedRun::withdraw);
    }
  }
}
