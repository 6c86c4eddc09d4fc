package io.flotilla.node.raft.transport;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.RejoinFence;
import io.flotilla.node.raft.storage.VoteFileSpaceCheck;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.thirdparty.com.google.protobuf.AbstractMessage;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;

/**
 * Ratis server RPC over {@link RaftLinks}: sends the server's vote requests and passes incoming
 * RPCs to it.
 *
 * <p>Appends from the replica's current leader run on the links' thread, since Ratis only queues
 * them for its log writer. Other RPCs may wait for the disk or for a thread to exit (a vote is
 * fsynced, a step-down blocks), so they run on separate threads. Each group's RPCs pass through its
 * {@link InboundRpcQueue} in arrival order.
 */
public final class LinkedServerRpc implements RaftServerRpc {
  /** Former members are pruned once membership has not changed for this long. */
  private static final Duration PRUNE_DELAY = Duration.ofSeconds(2);

  private final RpcType type;
  private final RaftServer server;
  private final RaftLinks links;
  private final InetSocketAddress address;
  private final Path groups;
  private final VoteFileSpaceCheck diskReserve;

  /** Addresses of the members of this node's groups. Its monitor also guards the next field. */
  private final Map<NodeId, InetSocketAddress> peers = new HashMap<>();

  private long changes;

  private final ExecutorService blockingExecutor = InboundRpcQueues.newBlockingExecutor();
  private final InboundRpcQueues queues;

  LinkedServerRpc(RpcType type, RaftServer server, RaftLinks links, InetSocketAddress address) {
    this.type = type;
    this.server = server;
    this.links = links;
    this.address = address;
    this.groups = RaftServerConfigKeys.storageDir(server.getProperties()).getFirst().toPath();
    this.diskReserve = new VoteFileSpaceCheck(groups);
    this.queues = new InboundRpcQueues(server, blockingExecutor);
  }

  @Override
  public void start() {
    links.serve(this::handle);
  }

  @Override
  public void close() {
    blockingExecutor.shutdown();
  }

  @Override
  public RpcType getRpcType() {
    return type;
  }

  @Override
  public InetSocketAddress getInetSocketAddress() {
    return address;
  }

  @Override
  public void addRaftPeers(Collection<RaftPeer> added) {
    synchronized (peers) {
      for (RaftPeer each : added) {
        String hostAndPort = each.getAddress();
        if (hostAndPort != null && !hostAndPort.isEmpty()) {
          int colon = hostAndPort.lastIndexOf(':');
          peers.put(
              new NodeId(each.getId().toString()),
              InetSocketAddress.createUnresolved(
                  hostAndPort.substring(0, colon),
                  Integer.parseInt(hostAndPort.substring(colon + 1))));
        }
      }
      links.peers(Map.copyOf(peers));
      long changeId = ++changes;
      CompletableFuture.delayedExecutor(
              PRUNE_DELAY.toMillis(), TimeUnit.MILLISECONDS, blockingExecutor)
          .execute(() -> forgetFormerMembers(changeId));
    }
  }

  /**
   * Disconnects from nodes that are no longer in any of this node's groups; otherwise links to them
   * would be retried forever. Ratis reports each membership change before it takes effect, but
   * never reports removals.
   *
   * @param lastChange does nothing if there has been a later change, which schedules its own check
   */
  private void forgetFormerMembers(long lastChange) {
    Set<NodeId> members = new HashSet<>();
    try {
      for (RaftGroupId group : server.getGroupIds()) {
        RaftServer.Division replica = server.getDivision(group);
        replica.getRaftConf().getAllPeers().forEach(peer -> members.add(node(peer.getId())));
        replica
            .getRaftConf()
            .getAllPeers(RaftPeerRole.LISTENER)
            .forEach(peer -> members.add(node(peer.getId())));
        // A node being added has an appender before it is a member. Ratis throws when asked for the
        // role info of a replica that has not started.
        if (replica.getInfo().isLeader()) {
          replica.getInfo().getRoleInfoProto().getLeaderInfo().getFollowerInfoList().stream()
              .map(follower -> new NodeId(follower.getId().getId().toStringUtf8()))
              .forEach(members::add);
        }
      }
    } catch (IOException | IllegalStateException e) {
      return; // A group is opening or closing, which ends in another change or in server shutdown.
    }
    synchronized (peers) {
      if (changes == lastChange && peers.keySet().retainAll(members)) {
        links.peers(Map.copyOf(peers));
      }
    }
  }

  private static NodeId node(RaftPeerId peer) {
    return new NodeId(peer.toString());
  }

  /** Releases closed replicas and their data. */
  public void forgetClosed() {
    queues.forgetClosed();
  }

  /**
   * Runs the task on this thread if the replica is not handling an RPC, and starts none meanwhile.
   * Never blocks.
   *
   * @return whether the task was run
   */
  public boolean tryRunBetweenRpcs(RaftServer.Division replica, Runnable task) {
    ByteString group = replica.getMemberId().getGroupId().toByteString();
    InboundRpcQueue queue = queues.known(group);
    if (queue == null && replica.getInfo().isAlive()) {
      // A leader may never have received an RPC. This creates its queue for the next task.
      var unused = runBlocking(() -> queues.of(group));
    }
    return queue != null && queue.isOf(replica) && queue.tryRun(task);
  }

  /** Does nothing: the links reconnect automatically. */
  @Override
  public void handleException(RaftPeerId peer, Exception e, boolean reconnect) {}

  // ------------------------------------------------------------ incoming RPCs

  private CompletionStage<byte[]> handle(NodeId from, Subject subject, ByteBuffer body) {
    try {
      return switch (subject) {
        case APPEND -> append(AppendEntriesRequestProto.parseFrom(body));
        case VOTE -> {
          RequestVoteRequestProto request = RequestVoteRequestProto.parseFrom(body);
          yield runElectionRpc(request.getServerRequest(), () -> RejoinFence.vote(server, request));
        }
        case SNAPSHOT -> {
          InstallSnapshotRequestProto request = InstallSnapshotRequestProto.parseFrom(body);
          RaftRpcRequestProto header = request.getServerRequest();
          yield encoded(
              queue(header)
                  .thenCompose(
                      each -> each.install(request, () -> admit(header, request.getLeaderTerm()))));
        }
        case START_ELECTION -> {
          StartLeaderElectionRequestProto request = StartLeaderElectionRequestProto.parseFrom(body);
          yield runElectionRpc(
              request.getServerRequest(), () -> server.startLeaderElection(request));
        }
      };
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletableFuture<byte[]> append(AppendEntriesRequestProto request) {
    RaftRpcRequestProto header = request.getServerRequest();
    InboundRpcQueue known = queues.known(header.getRaftGroupId().getId());
    CompletableFuture<AppendEntriesReplyProto> response =
        known == null ? null : known.tryAppend(request);
    return response != null
        ? response.thenApply(AbstractMessage::toByteArray)
        : encoded(
            queue(header)
                .thenCompose(each ->
                    each.enqueueAppend(request, () -> admit(header, request.getLeaderTerm()))));
  }

  /** Runs an RPC that may change the term or vote. */
  private CompletableFuture<byte[]> runElectionRpc(
      RaftRpcRequestProto header, Callable<? extends AbstractMessage> work) {
    return encoded(
        queue(header)
            .thenCompose(each ->
                each.enqueue(() -> {
                  diskReserve.require();
                  return CompletableFuture.completedFuture(work.call());
                })));
  }

  /** The target group's queue; completes immediately if the group is known to be open. */
  private CompletableFuture<InboundRpcQueue> queue(RaftRpcRequestProto header) {
    ByteString group = header.getRaftGroupId().getId();
    InboundRpcQueue known = queues.known(group);
    return known != null
        ? CompletableFuture.completedFuture(known)
        : runBlocking(() -> queues.of(group));
  }

  private static CompletableFuture<byte[]> encoded(
      CompletableFuture<? extends AbstractMessage> response) {
    return response.thenApply(AbstractMessage::toByteArray);
  }

  private GroupDirectory directory(RaftRpcRequestProto header) {
    return new GroupDirectory(
        new GroupId(RaftGroupId.valueOf(header.getRaftGroupId().getId()).getUuid()), groups);
  }

  private void admit(RaftRpcRequestProto header, long leaderTerm) throws IOException {
    diskReserve.require();
    directory(header).rejoinFence().admitLeader(leaderTerm);
  }

  private <T> CompletableFuture<T> runBlocking(Callable<T> work) {
    CompletableFuture<T> done = new CompletableFuture<>();
    try {
      blockingExecutor.execute(() -> {
        try {
          done.complete(work.call());
        } catch (Exception | Error e) {
          done.completeExceptionally(e);
        }
      });
    } catch (RejectedExecutionException e) {
      done.completeExceptionally(new IOException("the Raft server is closing"));
    }
    return done;
  }

  // ------------------------------------------------------------ outgoing RPCs

  @Override
  public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
    diskReserve.require(); // Also for a pre-vote, which keeps the term: without disk space, do not
    // campaign.
    directory(request.getServerRequest())
        .rejoinFence()
        .admitCandidate(request.getCandidateLastEntry());
    return call(Subject.VOTE, request.getServerRequest(), request, RequestVoteReplyProto.parser());
  }

  @Override
  public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request)
      throws IOException {
    return call(
        Subject.APPEND, request.getServerRequest(), request, AppendEntriesReplyProto.parser());
  }

  @Override
  public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    return call(
        Subject.SNAPSHOT, request.getServerRequest(), request, InstallSnapshotReplyProto.parser());
  }

  @Override
  public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
      throws IOException {
    return call(
        Subject.START_ELECTION,
        request.getServerRequest(),
        request,
        StartLeaderElectionReplyProto.parser());
  }

  private <T> T call(
      Subject subject, RaftRpcRequestProto header, AbstractMessage request, Parser<T> parser)
      throws IOException {
    NodeId to = new NodeId(header.getReplyId().toStringUtf8());
    try {
      return parser.parseFrom(
          links.call(to, subject, new MessageBody(request), RpcTimeouts.REQUEST_TIMEOUT).get());
    } catch (ExecutionException e) {
      throw new IOException(
          subject + " to node " + to.brief() + ": " + Causes.rootOf(e).getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException(subject + " to node " + to.brief() + " was interrupted");
    }
  }
}
