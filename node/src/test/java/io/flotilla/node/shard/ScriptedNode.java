package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** A node that leads several shards on {@link ScriptedLog}s, with a manual clock and loops. */
final class ScriptedNode {
  static final NodeId SELF = new NodeId("%040x".formatted(1));

  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  record TermCheck(NodeId to, TermCheckRequest request) {}

  long nanos = 5_000_000_000L;
  final ManualLoop home = new ManualLoop(() -> nanos);
  final List<TermCheck> termChecks = new ArrayList<>();
  final LocalShards shards;

  /** The size of {@link #termChecks} at the last flush. */
  int flushedChecks;

  ScriptedNode(ProposalSettings settings) {
    this(settings, HeapPlan.ofProcess());
  }

  ScriptedNode(ProposalSettings settings, HeapPlan heap) {
    ReadIndexTransport peers =
        new ReadIndexTransport() {
          @Override
          public void sendTermCheck(NodeId to, TermCheckRequest request) {
            termChecks.add(new TermCheck(to, request));
          }

          @Override
          public void requestReadIndex(NodeId to, ReadIndexRequest request) {}

          @Override
          public void flush() {
            flushedChecks = termChecks.size();
          }
        };
    Clocks clocks = new Clocks(() -> nanos, () -> 1_700_000_000_000L + nanos / 1_000_000);
    shards = new LocalShards(SELF, 1, home, peers, settings, clocks, heap);
  }

  /** Advances the clock, then runs the home loop's timers and tasks. */
  void advance(long byNanos) {
    nanos += byNanos;
    home.pass();
  }

  /** Opens a shard that this node leads and that owns all slots. */
  Shard lead() {
    return new Shard(new GroupId(new UUID(0, shards.shards().size() + 1)));
  }

  Client connect() {
    return connect(home);
  }

  Client connect(ManualLoop loop) {
    return new Client(loop);
  }

  final class Shard {
    final ScriptedLog log;
    final ManualShardLoop loop = new ManualShardLoop(() -> true);
    final ShardReplica replica;

    private Shard(GroupId group) {
      log = new ScriptedLog(group, SELF);
      replica = shards.open(log, loop, TABLE, (of, check) -> {});
      log.lead(2);
      loop.runNow(() -> replica.leaderChanged(log.hint, true));
      var genesis = replica.propose(time -> new LogEntry.Genesis(time, new SipHash(1, 2)));
      apply();
      genesis.join();
      var own =
          replica.propose(
              time -> new LogEntry.Own(time, List.of(new LogEntry.SlotRange(0, 16383, 1))));
      apply();
      own.join();
    }

    boolean hasProposed() {
      return !log.proposed.isEmpty();
    }

    /** Commits and applies the oldest proposal. */
    void apply() {
      Proposal proposal = log.proposed.removeFirst();
      long index = ++log.committed;
      loop.runNow(() -> replica.apply(log.term, index, proposal.entry().duplicate(), proposal));
      log.applied = new LogPosition(log.term, index);
    }
  }

  /** A connection that may use every shard. */
  static final class Client implements ConnectionListener {
    private final Map<Shard, Strand> strands = new HashMap<>();
    private final ManualLoop loop;
    int pending;
    int replies;

    private Client(ManualLoop loop) {
      this.loop = loop;
    }

    void set(Shard shard) {
      send(shard, Request.Kind.WRITE, "SET", "key", "value");
    }

    void get(Shard shard) {
      send(shard, Request.Kind.READ, "GET", "key");
    }

    void send(Shard shard, Request.Kind kind, String... args) {
      byte[][] argv =
          Arrays.stream(args)
              .map(arg -> arg.getBytes(StandardCharsets.UTF_8))
              .toArray(byte[][]::new);
      Request request =
          new Request(kind, requireNonNull(TABLE.find(argv)), argv) {
            @Override
            protected void onReply(Reply reply) {
              pending--;
              replies++;
            }

            @Override
            protected void failed(Failure failure) {
              pending--;
            }
          };
      pending++;
      Strand strand = strands.computeIfAbsent(shard, s -> s.replica.strand(loop, this));
      loop.now(() -> strand.submit(request));
    }

    @Override
    public void onRequestsCompleted() {}

    @Override
    public void onBackpressureReleased() {}
  }
}
