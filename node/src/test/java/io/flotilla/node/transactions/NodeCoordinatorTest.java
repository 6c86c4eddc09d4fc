package io.flotilla.node.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.forwarding.Call;
import io.flotilla.node.forwarding.Forwarder;
import io.flotilla.node.forwarding.RequestCoordinator;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ProposalSettings;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.NoListeners;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.coordinator.CoordinatedRequest.Kind;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The admission of jobs by a coordinator that reaches no shard. */
final class NodeCoordinatorTest {
  private static final Duration DEADLINE = Duration.ofMinutes(1);

  @Test
  void pipelineThatGetsNoMemoryRunsWithoutTheCoordinator() throws InterruptedException {
    try (NodeCoordinator coordinator = newCoordinator()) {
      while (coordinator.memory.new Lease().acquireSmall(0)) {
        // Other requests hold all permits, for example while they wait for a shard's leader.
      }
      BatchItem get = new BatchItem.Single(new byte[][] {Ascii.bytes("GET"), Ascii.bytes("a")});
      Call call = new Call(get, Scope.plain(0, true), true, false, false, null);
      CompletableFuture<RequestCoordinator.Result> result = new CompletableFuture<>();

      coordinator.start(
          new RequestCoordinator.Job(Kind.PIPELINE, List.of(call, call), List.of(), 1, false),
          result::complete);

      assertThat(result)
          .succeedsWithin(DEADLINE.dividedBy(4))
          .isEqualTo(new RequestCoordinator.Declined());
    }
  }

  private static NodeCoordinator newCoordinator() {
    Idle idle = new Idle();
    LocalShards shards =
        new LocalShards(
            new NodeId("a".repeat(40)),
            1,
            idle,
            idle,
            ProposalSettings.defaults(),
            Clocks.SYSTEM,
            HeapPlan.ofProcess());
    shards.setScriptCallListener(idle);
    return new NodeCoordinator(
        new CommandTable(CommandGroups.ALL),
        new Forwarder(
            idle,
            1,
            List::of,
            new LeaderHints(),
            NoListeners.INSTANCE,
            () -> 0,
            DEADLINE,
            System::nanoTime,
            HeapPlan.ofProcess()),
        () -> ClusterView.EMPTY,
        shards,
        new NodeCoordinator.Limits(DEADLINE, 1 << 20, () -> 1 << 20));
  }

  /** Ignores all calls. */
  private static final class Idle
      implements ConnectionLoop, ReadIndexTransport, ScriptCallListener {
    @Override
    public void execute(Runnable task) {}

    @Override
    public void schedule(Runnable task, long delayNanos) {}

    @Override
    public boolean isOnLoop() {
      return false;
    }

    @Override
    public void sendTermCheck(NodeId to, TermCheckRequest request) {}

    @Override
    public void requestReadIndex(NodeId to, ReadIndexRequest request) {}

    @Override
    public void flush() {}

    @Override
    public void called(Command command, int database, byte[][] argv, boolean failed) {}

    @Override
    public void rejected(Command command) {}

    @Override
    public void caught(Reply.Error error) {}
  }
}
