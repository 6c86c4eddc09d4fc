package io.flotilla.node.raft;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ProposalSettings;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.shard.Strand;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * A {@link RaftCluster} with one shard and everything between a connection and Ratis: strands,
 * group commit, ReadIndex rounds, and the shard's reader and state machine. Only the sockets are
 * missing: commands are submitted directly, and ReadIndex frames pass in-process through the same
 * {@link Firewall} as Ratis's messages.
 */
final class ShardCluster implements AutoCloseable {
  private static final int LAST_SLOT = 16383;

  private final CommandTable table = NodeCommands.table(CommandGroups.ALL);
  private final Map<NodeId, Loop> loops = new ConcurrentHashMap<>();
  private final Map<NodeId, LocalShards> shards = new ConcurrentHashMap<>();
  private final RaftCluster raft;
  private final GroupId group;

  ShardCluster(Path dir, int nodes, RaftSettings settings) throws IOException {
    raft =
        RaftCluster.of(
            dir,
            nodes,
            settings,
            (g, log, loop) -> shardsOf(log.self()).open(log, loop, table, (of, check) -> {}));
    group = raft.createGroup();
    await("the shard's first entries")
        .ignoreExceptions()
        .until(() -> {
          ShardReplica leader = replica(raft.leader(group));
          leader
              .propose(timestamp -> new LogEntry.Genesis(timestamp, new SipHash(1, 2)))
              .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
          leader
              .propose(timestamp ->
                  new LogEntry.Own(timestamp, List.of(new LogEntry.SlotRange(0, LAST_SLOT, 1))))
              .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
          return true;
        });
  }

  private LocalShards shardsOf(NodeId node) {
    return shards.computeIfAbsent(
        node,
        self -> {
          Loop home = new Loop("home-" + self.brief());
          loops.put(self, home);
          LocalShards created =
              new LocalShards(
                  self,
                  self.hashCode(),
                  home,
                  new Frames(self),
                  ProposalSettings.defaults(),
                  Clocks.SYSTEM,
                  HeapPlan.ofProcess());
          created.start();
          return created;
        });
  }

  Firewall firewall() {
    return raft.firewall();
  }

  List<NodeId> nodes() {
    return raft.nodes();
  }

  NodeId leaderOtherThan(@Nullable NodeId not) {
    return raft.leaderOtherThan(group, not);
  }

  void transferLeadership(NodeId target) {
    raft.transferLeadership(group, target);
  }

  ShardLog log(NodeId node) {
    return raft.log(node, group);
  }

  List<String> halts() {
    return raft.halts();
  }

  private ShardReplica replica(NodeId node) {
    return Objects.requireNonNull(shardsOf(node).shard(group));
  }

  /** A command's outcome: the state machine's reply, or the failure. */
  record Outcome(@Nullable Reply reply, @Nullable Failure failure) {
    /** The text of a bulk string; null for any other outcome. */
    @Nullable String text() {
      return reply instanceof Reply.Bulk bulk ? Ascii.text(bulk.bytes()) : null;
    }

    boolean isOk() {
      return Reply.OK.equals(reply);
    }
  }

  /** One connection at a node: its commands take effect in the order of {@link #call}. */
  final class Client implements ConnectionListener {
    private final Loop loop;
    private final Strand strand;

    private Client(NodeId at) {
      loop = Objects.requireNonNull(loops.get(at));
      strand = replica(at).strand(loop, this);
    }

    CompletableFuture<Outcome> call(String... args) {
      byte[][] argv = new byte[args.length][];
      for (int i = 0; i < args.length; i++) {
        argv[i] = Ascii.bytes(args[i]);
      }
      Command command = Objects.requireNonNull(table.find(argv), args[0]);
      Request.Kind kind = command.writes() ? Request.Kind.WRITE : Request.Kind.READ;
      CompletableFuture<Outcome> outcome = new CompletableFuture<>();
      loop.execute(() -> {
        boolean unused = strand.submit(new TestRequest(kind, command, argv, outcome));
      });
      return outcome;
    }

    @Override
    public void onRequestsCompleted() {}

    @Override
    public void onBackpressureReleased() {}
  }

  private static final class TestRequest extends Request {
    private final CompletableFuture<Outcome> outcome;

    TestRequest(Kind kind, Command command, byte[][] argv, CompletableFuture<Outcome> outcome) {
      super(kind, command, argv);
      this.outcome = outcome;
    }

    @Override
    protected void onReply(Reply reply) {
      outcome.complete(new Outcome(reply, null));
    }

    @Override
    protected void failed(Failure failure) {
      outcome.complete(new Outcome(null, failure));
    }
  }

  Client connect(NodeId at) {
    return new Client(at);
  }

  /** The outcome, or null on timeout. */
  static @Nullable Outcome within(CompletableFuture<Outcome> outcome, long millis) {
    try {
      return outcome.get(millis, TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      return null;
    } catch (InterruptedException | ExecutionException e) {
      throw new AssertionError(e);
    }
  }

  /**
   * What a node would return without a ReadIndex round: the local value if its log considers it the
   * leader, otherwise null.
   */
  @Nullable String localRead(NodeId at, String key) {
    if (!log(at).isLeaderReady()) {
      return null;
    }
    byte[][] get = {Ascii.bytes("GET"), Ascii.bytes(key)};
    Command command = Objects.requireNonNull(table.find(get));
    return replica(at)
        .onLoop(machine ->
            new Outcome(machine.read(command, get, machine.replicatedTimeMillis(), 1), null))
        .join()
        .text();
  }

  /** Delivers frames between the nodes of this JVM, on the receiver's thread. */
  private final class Frames implements ReadIndexTransport {
    private final NodeId self;
    private final List<Runnable> queued = new ArrayList<>();

    Frames(NodeId self) {
      this.self = self;
    }

    @Override
    public void sendTermCheck(NodeId to, TermCheckRequest request) {
      queued.add(() ->
          pass(
              self,
              to,
              () -> {
                TermCheckResponse response = shardsOf(to).onTermCheck(request);
                pass(to, self, () -> shardsOf(self).onTermCheckResponse(to, response));
              }));
    }

    @Override
    public void requestReadIndex(NodeId to, ReadIndexRequest request) {
      queued.add(() ->
          pass(
              self,
              to,
              () ->
                  shardsOf(to)
                      .onReadIndexRequest(
                          request,
                          response ->
                              pass(to, self, () -> shardsOf(self).onReadIndexResponse(response)))));
    }

    @Override
    public void flush() {
      List<Runnable> out = List.copyOf(queued);
      queued.clear();
      out.forEach(Runnable::run);
    }

    private void pass(NodeId from, NodeId to, Runnable delivery) {
      Loop receiver = loops.get(to);
      if (receiver != null && firewall().passes(from, to)) {
        receiver.execute(delivery);
      }
    }
  }

  /** A loop with its own thread. */
  private static final class Loop implements ConnectionLoop {
    private final ScheduledExecutorService executor;
    private volatile @Nullable Thread thread;

    Loop(String name) {
      executor =
          Executors.newSingleThreadScheduledExecutor(task -> {
            Thread created = new Thread(task, name);
            created.setDaemon(true);
            thread = created;
            return created;
          });
    }

    @Override
    public void execute(Runnable task) {
      schedule(task, 0);
    }

    @Override
    public void schedule(Runnable task, long delayNanos) {
      try {
        var unused = executor.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
      } catch (RejectedExecutionException e) {
        // Stopped: the task is dropped.
        return;
      }
    }

    @Override
    public boolean isOnLoop() {
      return Thread.currentThread().equals(thread);
    }
  }

  @Override
  public void close() {
    raft.close();
    shards.values().forEach(LocalShards::close);
    loops.values().forEach(loop -> loop.executor.shutdownNow());
  }
}
