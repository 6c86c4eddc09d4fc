package io.flotilla.node.raft;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.peer.HistoryCheck;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.peer.RaftFrames;
import io.flotilla.node.raft.storage.GroupDirectories;
import io.flotilla.node.raft.storage.SnapshotFiles;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;

/**
 * Several {@link RaftHost}s in one JVM, each with its own directory and port, and a {@link
 * Firewall} between them.
 *
 * <p>Every wait has a generous timeout ({@link TestTimeouts#WAIT}), because test hosts are small
 * and shared.
 */
public final class RaftCluster implements AutoCloseable {

  /** An election timeout that never expires in a test. */
  static final Duration NEVER = Duration.ofDays(1);

  private static final AtomicInteger serial = new AtomicInteger();
  private static final AtomicInteger incarnations = new AtomicInteger();

  private final Path dir;
  private final RaftSettings settings;
  private final StateMachineFactory machines;
  private final Map<NodeId, Peer> peers = new LinkedHashMap<>();
  private final Map<NodeId, RaftHost> hosts = new ConcurrentHashMap<>();
  private final Map<NodeId, Map<GroupId, JournalMachine>> journals = new ConcurrentHashMap<>();
  private final List<String> halts = new CopyOnWriteArrayList<>();
  private final Firewall firewall = new Firewall();
  private final EventLoops loops = new EventLoops(2);
  private final Map<NodeId, PeerMesh> meshes = new ConcurrentHashMap<>();
  private volatile @Nullable Runnable responseHook;
  private volatile boolean duplicateAppends;
  private volatile long retainedFrom = Long.MAX_VALUE;
  private volatile Map<GroupId, NodeId> firstLeaders = Map.of();
  private final @Nullable ElectionDriver elections;
  private final Map<NodeId, Set<NodeId>> linked = new ConcurrentHashMap<>();
  private final Map<NodeId, CompletableFuture<Void>> delays = new ConcurrentHashMap<>();
  private volatile RpcInterceptor interceptor = (subject, request) -> request.get();
  private volatile @Nullable RequestInterceptor requestInterceptor;

  /**
   * The default election timeouts, and small log files. A stall of one second can change the
   * leader, so use {@link #stable} unless the test needs Ratis's timers.
   */
  public static RaftSettings quick() {
    return RaftSettings.defaults()
        .withLog(64 * 1024, 256 * 1024, 64L * 1024 * 1024, 1_000_000, 0)
        .with()
        .keepForFollowers(false)
        .build();
  }

  /**
   * Like {@link #quick}, but no stall changes a leader or a term. Heartbeats keep their default
   * interval, which follows from the minimum timeout. An {@link ElectionDriver} starts an election
   * when a group has no leader or its leader is partitioned. A partitioned leader does not step
   * down until it learns of a higher term.
   */
  public static RaftSettings stable() {
    return quick()
        .with()
        .electionTimeoutMax(NEVER)
        .firstElectionTimeoutMin(NEVER.dividedBy(2))
        .firstElectionTimeoutMax(NEVER)
        .build();
  }

  /** A cluster of {@link JournalMachine}s. */
  public static RaftCluster ofJournals(Path dir, int nodes, RaftSettings settings)
      throws IOException {
    return new RaftCluster(dir, nodes, settings, null);
  }

  /** A cluster with the test's own state machines. */
  public static RaftCluster of(
      Path dir, int nodes, RaftSettings settings, StateMachineFactory machines) throws IOException {
    return new RaftCluster(dir, nodes, settings, machines);
  }

  private RaftCluster(
      Path dir, int nodes, RaftSettings settings, @Nullable StateMachineFactory machines)
      throws IOException {
    this.dir = dir;
    this.settings = settings;
    this.machines =
        machines != null
            ? machines
            : (group, log, loop) -> {
              JournalMachine journal = new JournalMachine(log, loop);
              journals
                  .computeIfAbsent(log.self(), n -> new ConcurrentHashMap<>())
                  .put(group, journal);
              return journal;
            };
    for (int i = 0; i < nodes; i++) {
      start(addNode());
    }
    elections =
        settings.electionTimeoutMax().equals(NEVER)
            ? new ElectionDriver(this::divisions, firewall)
            : null;
  }

  private List<RaftServer.Division> divisions() {
    return hosts.values().stream()
        .flatMap(host -> host.replicas().stream())
        .filter(replica -> !replica.isClosing())
        .flatMap(replica -> Stream.ofNullable(replica.division()))
        .toList();
  }

  /** Allocates a new node's id and address, without starting it. */
  public NodeId addNode() throws IOException {
    NodeId node = new NodeId(String.format("%040x", 0xA000 + peers.size()));
    peers.put(node, new Peer(node, "127.0.0.1", TestPorts.one()));
    return node;
  }

  /**
   * Allocates a new node id at another node's address, as after a disk loss, without starting it.
   */
  public NodeId addNodeAt(NodeId lost) {
    NodeId node = new NodeId(String.format("%040x", 0xA000 + peers.size()));
    peers.put(node, new Peer(node, peer(lost).host(), peer(lost).port()));
    return node;
  }

  /** Sets the preferred first leaders for the nodes that start from now on. */
  void firstLeaders(Map<GroupId, NodeId> leaders) {
    firstLeaders = leaders;
  }

  /** Makes every replica keep its log from this index on, as an archive does. */
  void retainFrom(long index) {
    retainedFrom = index;
  }

  /** Starts a node on its directory. */
  public RaftHost start(NodeId node) throws IOException {
    Peer peer = Objects.requireNonNull(peers.get(node));
    try {
      RaftHost host =
          RaftHost.open(
              RaftHostOptions.of(node, peer.host(), peer.port(), dir(node), settings, links(peer))
                  .withFirstLeaders(firstLeaders)
                  .withRetainedFrom(group -> retainedFrom),
              machines,
              (reason, cause) ->
                  halts.add(
                      node.brief() + ": " + reason + (cause == null ? "" : " (" + cause + ")")));
      hosts.put(node, host);
      host.startJournal().join();
      return host;
    } catch (IOException | RuntimeException e) {
      stop(node);
      throw e;
    }
  }

  private @Nullable RaftLinks links(Peer peer) throws IOException {
    if (settings.transport() != RaftSettings.Transport.LINKS) {
      return null;
    }
    PeerMesh mesh =
        PeerMesh.start(
            () -> "the cluster of a test",
            peer.node(),
            incarnations.incrementAndGet(),
            new InetSocketAddress(peer.host(), peer.port()),
            loops,
            RaftHost.messageBytesMax(settings),
            0,
            PortTls.PLAIN,
            ClusterSecret.NONE,
            HistoryCheck.NONE,
            TestDescriptors.ample().peer());
    meshes.put(peer.node(), mesh);
    return new InterceptedLinks(peer.node(), new RaftFrames(mesh.accept()));
  }

  /**
   * Sets a hook that runs before the leader gets each append response, on the delivering thread;
   * null removes it.
   */
  public void onAppendResponse(@Nullable Runnable hook) {
    responseHook = hook;
  }

  /** The nodes to which this one maintains links. */
  public Set<NodeId> linked(NodeId node) {
    return linked.getOrDefault(node, Set.of());
  }

  /** Intercepts RPCs between nodes. */
  @FunctionalInterface
  public interface RpcInterceptor {
    /**
     * Delivers, delays or drops an RPC.
     *
     * @param request sends it and returns its response; call at most once
     */
    CompletableFuture<byte[]> intercept(
        RaftLinks.Subject subject, Supplier<CompletableFuture<byte[]>> request);
  }

  /** Routes all further RPCs through the interceptor, on the callers' threads. */
  public void interceptRpcs(RpcInterceptor newInterceptor) {
    interceptor = newInterceptor;
  }

  /** Like {@link RpcInterceptor}, but sees the recipient and the request's bytes. */
  @FunctionalInterface
  interface RequestInterceptor {
    CompletableFuture<byte[]> intercept(
        NodeId to, Subject subject, byte[] body, Supplier<CompletableFuture<byte[]>> request)
        throws IOException;
  }

  /** Takes the place of the {@link RpcInterceptor}. */
  void interceptRequests(RequestInterceptor newInterceptor) {
    requestInterceptor = newInterceptor;
  }

  /** Holds back all further RPCs to the node, without a timeout, until the future completes. */
  void delayRpcsTo(NodeId node, CompletableFuture<Void> resumed) {
    delays.put(node, resumed);
  }

  /** Sets whether each append is delivered to its follower on two threads concurrently. */
  public void setDuplicateAppends(boolean enabled) {
    duplicateAppends = enabled;
  }

  private final class InterceptedLinks implements RaftLinks {
    private final NodeId self;
    private final RaftLinks links;

    InterceptedLinks(NodeId self, RaftLinks links) {
      this.self = self;
      this.links = links;
    }

    @Override
    public void onLost(Consumer<NodeId> listener) {
      links.onLost(listener);
    }

    @Override
    public void serve(RequestHandler handler) {
      links.serve((from, subject, body) -> {
        if (duplicateAppends && subject == Subject.APPEND) {
          ByteBuffer again = ByteBuffer.allocate(body.remaining()).put(body.duplicate()).flip();
          Thread.ofPlatform().start(() -> handler.handle(from, subject, again));
        }
        return handler.handle(from, subject, body);
      });
    }

    @Override
    public void peers(Map<NodeId, InetSocketAddress> addresses) {
      linked.put(self, Set.copyOf(addresses.keySet()));
      links.peers(addresses);
    }

    @Override
    public CompletableFuture<byte[]> call(NodeId to, Subject subject, Body body, Duration timeout) {
      CompletableFuture<Void> resumed = delays.get(to);
      if (resumed != null && !resumed.isDone()) {
        return resumed.thenCompose(now -> links.call(to, subject, body, timeout));
      }
      RequestInterceptor inspector = requestInterceptor;
      if (inspector != null) {
        ByteBuffer bytes = ByteBuffer.allocate(body.bytes());
        body.writeTo(bytes);
        try {
          return inspector.intercept(
              to, subject, bytes.array(), () -> links.call(to, subject, body, timeout));
        } catch (IOException e) {
          return CompletableFuture.failedFuture(e);
        }
      }
      CompletableFuture<byte[]> response =
          interceptor.intercept(subject, () -> links.call(to, subject, body, timeout));
      Runnable hook = responseHook;
      return hook == null || subject != Subject.APPEND
          ? response
          : response.whenCompleteAsync(
              (bytes, failure) -> hook.run(), task -> Thread.ofVirtual().start(task));
    }

    @Override
    public void schedule(Runnable task, long delayNanos) {
      links.schedule(task, delayNanos);
    }

    /** An interceptor rejects an RPC with an IllegalStateException. */
    @Override
    public boolean isRejection(Throwable failure) {
      return failure instanceof IllegalStateException || links.isRejection(failure);
    }
  }

  /** Stops a node cleanly. */
  public void stop(NodeId node) {
    RaftHost host = hosts.remove(node);
    if (host != null) {
      host.close();
    }
    PeerMesh mesh = meshes.remove(node);
    if (mesh != null) {
      mesh.close();
    }
  }

  /** The directory of a node's Raft server. */
  public Path dir(NodeId node) {
    return dir.resolve(node.brief() + node.hex().substring(36));
  }

  /** The directory of a group's replica. */
  public Path groupDirectory(NodeId node, GroupId group) {
    return dir(node).resolve(GroupDirectories.GROUPS_DIRECTORY).resolve(group.toString());
  }

  /** Creates a group on all running nodes, and waits for its leader. */
  public GroupId createGroup() {
    GroupId group = new GroupId(new UUID(0xF107111AL, serial.incrementAndGet()));
    List<Peer> voters = peers.values().stream().filter(p -> hosts.containsKey(p.node())).toList();
    hosts.values().stream()
        .map(h -> h.createGroup(group, voters, List.of()))
        .toList()
        .forEach(CompletableFuture::join);
    leader(group);
    return group;
  }

  public Firewall firewall() {
    return firewall;
  }

  public List<NodeId> nodes() {
    return List.copyOf(peers.keySet());
  }

  public Peer peer(NodeId node) {
    return Objects.requireNonNull(peers.get(node));
  }

  public RaftHost host(NodeId node) {
    return Objects.requireNonNull(hosts.get(node), () -> node + " is not running");
  }

  public ShardLog log(NodeId node, GroupId group) {
    return Objects.requireNonNull(host(node).log(group));
  }

  GroupStatus status(NodeId node, GroupId group) {
    return Objects.requireNonNull(host(node).status(group));
  }

  RaftServer.Division division(NodeId node, GroupId group) {
    return Objects.requireNonNull(Objects.requireNonNull(host(node).replica(group)).division());
  }

  /** These nodes as the voters of a group without listeners. */
  RaftHost.Members voters(List<NodeId> nodes) {
    return new RaftHost.Members(nodes.stream().map(this::peer).toList(), List.of());
  }

  SnapshotFiles snapshots(NodeId node, GroupId group) {
    return host(node).replicas().stream()
        .filter(replica -> replica.group().equals(group))
        .findFirst()
        .orElseThrow()
        .snapshots()
        .files();
  }

  public JournalMachine journal(NodeId node, GroupId group) {
    return Objects.requireNonNull(Objects.requireNonNull(journals.get(node)).get(group));
  }

  /** The reasons for which nodes would have halted. */
  public List<String> halts() {
    return List.copyOf(halts);
  }

  /** Waits for a ready leader among the running nodes. */
  public NodeId leader(GroupId group) {
    return leaderOtherThan(group, null);
  }

  /** Waits for a leader that is ready and is not this node; of several, returns the newest. */
  public NodeId leaderOtherThan(GroupId group, @Nullable NodeId not) {
    NavigableMap<Long, NodeId> found = new TreeMap<>();
    await("a leader of " + group)
        .atMost(TestTimeouts.WAIT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(10))
        .until(() -> {
          found.clear();
          hosts.forEach((node, host) -> {
            ShardLog log = host.log(group);
            if (!node.equals(not)
                && log != null
                && log.isLeaderReady()
                && log.lastApplied().term() == log.currentTerm()) {
              found.put(log.lastApplied().term(), node);
            }
          });
          return !found.isEmpty();
        });
    return found.lastEntry().getValue();
  }

  /** Makes this node the leader. A transfer times out after two seconds, so it may take several. */
  void transferLeadership(GroupId group, NodeId target) {
    await("a transfer to " + target.brief())
        .pollDelay(Duration.ZERO)
        .ignoreException(CompletionException.class)
        .until(() -> {
          NodeId leader = leader(group);
          if (!leader.equals(target)) {
            host(leader).transferLeadership(group, target).join();
          }
          return leader(group).equals(target);
        });
  }

  /** Lets the running nodes see each other's progress, as real nodes do through their reports. */
  void shareAppliedIndexes() {
    LeaderYield.AppliedIndexes indexes =
        (node, group) -> {
          RaftHost host = hosts.get(node);
          ShardLog log = host == null ? null : host.log(group);
          return log == null ? -1 : log.lastApplied().index();
        };
    hosts.values().forEach(host -> host.leaderYield().setAppliedIndexes(indexes));
  }

  /** The running nodes other than this one. */
  public List<NodeId> others(NodeId not) {
    return peers.keySet().stream().filter(n -> !n.equals(not) && hosts.containsKey(n)).toList();
  }

  /**
   * Proposes at the leader until the entry is applied, retrying at the next leader if it was
   * definitely not applied. If the leader steps down with the entry in its log, waits for the final
   * outcome.
   */
  public LogPosition write(GroupId group, String text) {
    long deadline = System.nanoTime() + 2 * TestTimeouts.WAIT.toNanos();
    while (true) {
      TestProposal p = new TestProposal(text);
      log(leader(group), group).propose(p);
      await("an outcome of " + text)
          .atMost(TestTimeouts.WAIT)
          .pollDelay(Duration.ZERO)
          .pollInterval(Duration.ofMillis(1))
          .until(() -> p.events().stream().anyMatch(event -> !event.equals("unknown")));
      if (p.events().contains("applied")) {
        return Objects.requireNonNull(p.position());
      }
      String outcome = p.events().getLast();
      boolean notApplied = outcome.startsWith("refused") || outcome.equals("overtaken");
      if (!notApplied || System.nanoTime() > deadline) {
        throw new AssertionError("the outcome of " + text + " is " + p.events());
      }
    }
  }

  /** Proposes at this node and returns immediately. */
  public TestProposal propose(NodeId node, GroupId group, String text) {
    TestProposal p = new TestProposal(text);
    log(node, group).propose(p);
    return p;
  }

  /** Waits until the replica on this node has applied the index. */
  public void awaitApplied(NodeId node, GroupId group, long index) {
    await(node.brief() + " applied " + index)
        .atMost(TestTimeouts.WAIT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> log(node, group).lastApplied().index() >= index);
  }

  /** Waits until a proposal has received this event. */
  public static void awaitEvent(TestProposal p, String event) {
    await("\"" + event + "\" for a proposal with events " + p.events())
        .atMost(TestTimeouts.WAIT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(1))
        .until(() -> p.events().contains(event));
  }

  /** A proposal whose outcome is ignored. */
  public static Proposal fireAndForget(String text) {
    return new TestProposal(text);
  }

  @Override
  public void close() {
    if (elections != null) {
      elections.close();
    }
    firewall.close();
    stopAll();
    loops.close();
  }

  /** Stops all nodes in parallel, because each waits a second or two in Ratis. */
  public void stopAll() {
    List.copyOf(hosts.keySet()).parallelStream().forEach(this::stop);
  }

  /** Retries a change at the current leader, which may change during a request on a busy host. */
  void retryAtLeader(GroupId group, Consumer<RaftHost> change) {
    await("a membership change")
        .atMost(TestTimeouts.WAIT)
        .ignoreException(CompletionException.class)
        .until(() -> {
          change.accept(host(leader(group)));
          return true;
        });
  }
}
