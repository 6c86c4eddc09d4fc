package io.flotilla.node.raft;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.raft.RaftLinks.Subject;
import io.flotilla.statemachine.metadata.NodeId;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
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
import java.util.concurrent.ConcurrentHashMap;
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
 * A Ratis server's end of the {@link RaftLinks}: asks for votes in its name, and hands it what
 * other nodes ask.
 *
 * <p>Entries of the leader whom this replica already follows are taken in on the links' thread:
 * Ratis only queues them for its log's writer. All else may wait for the disk or for a thread to
 * end (a vote is fsynced, a step down waits), and so has threads of its own. What one group is
 * asked passes its {@link Intake} in order of arrival.
 */
final class LinkedServerRpc implements RaftServerRpc {
  /** After so long without a change of members it is looked who is none any more. */
  private static final Duration SETTLED = Duration.ofSeconds(2);

  private final RpcType type;
  private final RaftServer server;
  private final RaftLinks links;
  private final InetSocketAddress address;
  private final Path groups;
  private final VoteRoom room;
  private final Map<ByteString, KeptVote> keptVotes = new ConcurrentHashMap<>();

  /** Where the members of this node's groups listen; guarded by itself, as is what follows. */
  private final Map<NodeId, InetSocketAddress> peers = new HashMap<>();

  private long changes;

  private final ExecutorService patient = Intakes.patientThreads();
  private final Intakes intakes;

  LinkedServerRpc(RpcType type, RaftServer server, RaftLinks links, InetSocketAddress address) {
    this.type = type;
    this.server = server;
    this.links = links;
    this.address = address;
    this.groups = RaftServerConfigKeys.storageDir(server.getProperties()).getFirst().toPath();
    this.room = new VoteRoom(groups);
    this.intakes = new Intakes(server, patient);
  }

  @Override
  public void start() {
    links.serve(this::answer);
  }

  @Override
  public void close() {
    patient.shutdown();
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
        String where = each.getAddress();
        if (where != null && !where.isEmpty()) {
          int colon = where.lastIndexOf(':');
          peers.put(
              new NodeId(each.getId().toString()),
              InetSocketAddress.createUnresolved(
                  where.substring(0, colon), Integer.parseInt(where.substring(colon + 1))));
        }
      }
      links.peers(Map.copyOf(peers));
      long mine = ++changes;
      CompletableFuture.delayedExecutor(SETTLED.toMillis(), TimeUnit.MILLISECONDS, patient)
          .execute(() -> forgetFormerMembers(mine));
    }
  }

  /**
   * Lets go of nodes that are in none of this node's groups any more: a link to one that is gone
   * would be tried for ever. Ratis tells of each change of members before it is one, but never of
   * who has left.
   *
   * @param lastChange nothing is done if another has come since: it brings another look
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
        // Who is being added has an appender before it is a member. Of a replica that is not
        // started
        // Ratis cannot tell the role, and throws.
        if (replica.getInfo().isLeader()) {
          replica.getInfo().getRoleInfoProto().getLeaderInfo().getFollowerInfoList().stream()
              .map(follower -> new NodeId(follower.getId().getId().toStringUtf8()))
              .forEach(members::add);
        }
      }
    } catch (IOException | IllegalStateException e) {
      return; // A group is being opened or closed, which ends in a change, or in the server's end.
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

  /** Lets go of replicas that are closed, and so of their data. */
  void forgetClosed() {
    intakes.forgetClosed();
  }

  /** The links mend themselves. */
  @Override
  public void handleException(RaftPeerId peer, Exception e, boolean reconnect) {}

  // --------------------------------------------------------------------------------------------------------------- what is asked here

  private CompletionStage<byte[]> answer(NodeId from, Subject subject, ByteBuffer body) {
    try {
      return switch (subject) {
        case APPEND -> append(AppendEntriesRequestProto.parseFrom(body));
        case VOTE -> {
          RequestVoteRequestProto request = RequestVoteRequestProto.parseFrom(body);
          yield promising(request.getServerRequest(), () -> Floor.vote(server, request));
        }
        case SNAPSHOT -> {
          InstallSnapshotRequestProto request = InstallSnapshotRequestProto.parseFrom(body);
          RaftRpcRequestProto header = request.getServerRequest();
          yield keeping(
              header,
              intake(header)
                  .thenCompose(
                      each -> each.install(request, () -> admit(header, request.getLeaderTerm()))));
        }
        case STAND -> {
          StartLeaderElectionRequestProto request = StartLeaderElectionRequestProto.parseFrom(body);
          yield promising(request.getServerRequest(), () -> server.startLeaderElection(request));
        }
      };
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletableFuture<byte[]> append(AppendEntriesRequestProto request) {
    RaftRpcRequestProto header = request.getServerRequest();
    Intake known = intakes.known(header.getRaftGroupId().getId());
    CompletableFuture<AppendEntriesReplyProto> taken =
        known == null ? null : known.appendNow(request);
    return taken != null
        ? taken.thenApply(AbstractMessage::toByteArray)
        : keeping(
            header,
            intake(header)
                .thenCompose(each ->
                    each.appendInTurn(request, () -> admit(header, request.getLeaderTerm()))));
  }

  /** What may change the term or the vote, which are kept before anybody is told. */
  private CompletableFuture<byte[]> promising(
      RaftRpcRequestProto header, Callable<? extends AbstractMessage> work) {
    return keeping(
        header,
        intake(header)
            .thenCompose(each ->
                each.inTurn(() -> {
                  room.require();
                  return CompletableFuture.completedFuture(work.call());
                })));
  }

  /** That of the group that is meant; at once if it is known to be open. */
  private CompletableFuture<Intake> intake(RaftRpcRequestProto header) {
    ByteString group = header.getRaftGroupId().getId();
    Intake known = intakes.known(group);
    return known != null
        ? CompletableFuture.completedFuture(known)
        : patiently(() -> intakes.of(group));
  }

  /** The answer, told once the term and the vote that it may rest on are kept. */
  private CompletableFuture<byte[]> keeping(
      RaftRpcRequestProto header, CompletableFuture<? extends AbstractMessage> answer) {
    return answer.thenApplyAsync(reply -> kept(header, reply.toByteArray()), patient);
  }

  /** The reply, once what it tells of is kept. */
  private byte[] kept(RaftRpcRequestProto header, byte[] reply) {
    try {
      keptVote(header).keep();
      return reply;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private KeptVote keptVote(RaftRpcRequestProto header) {
    return keptVotes.computeIfAbsent(
        header.getRaftGroupId().getId(), group -> folder(header).keptVote());
  }

  private GroupFolder folder(RaftRpcRequestProto header) {
    return new GroupFolder(
        new GroupId(RaftGroupId.valueOf(header.getRaftGroupId().getId()).getUuid()), groups);
  }

  private void admit(RaftRpcRequestProto header, long leaderTerm) throws IOException {
    room.require();
    folder(header).floor().admitLeader(leaderTerm);
  }

  private <T> CompletableFuture<T> patiently(Callable<T> work) {
    CompletableFuture<T> done = new CompletableFuture<>();
    try {
      patient.execute(() -> {
        try {
          done.complete(work.call());
        } catch (Exception | Error e) {
          done.completeExceptionally(e);
        }
      });
    } catch (RejectedExecutionException e) {
      done.completeExceptionally(new IOException("the Raft server closes"));
    }
    return done;
  }

  // --------------------------------------------------------------------------------------------------------------- what this node asks

  @Override
  public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
    room.require(); // It asks without a term of its own at first, and is not heard without room.
    folder(request.getServerRequest()).floor().admitCandidate(request.getCandidateLastEntry());
    if (!request.getPreVote()) {
      keptVote(request.getServerRequest()).keep();
    }
    return ask(Subject.VOTE, request.getServerRequest(), request, RequestVoteReplyProto.parser());
  }

  @Override
  public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request)
      throws IOException {
    return ask(
        Subject.APPEND, request.getServerRequest(), request, AppendEntriesReplyProto.parser());
  }

  @Override
  public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    return ask(
        Subject.SNAPSHOT, request.getServerRequest(), request, InstallSnapshotReplyProto.parser());
  }

  @Override
  public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
      throws IOException {
    return ask(
        Subject.STAND, request.getServerRequest(), request, StartLeaderElectionReplyProto.parser());
  }

  private <T> T ask(
      Subject subject, RaftRpcRequestProto header, AbstractMessage request, Parser<T> parser)
      throws IOException {
    NodeId to = new NodeId(header.getReplyId().toStringUtf8());
    try {
      return parser.parseFrom(
          links.ask(to, subject, new MessageBody(request), RatisSettings.REQUEST_TIMEOUT).get());
    } catch (ExecutionException e) {
      throw new IOException(
          subject + " to node " + to.brief() + ": " + RaftHost.rootOf(e).getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException(subject + " to node " + to.brief() + " was interrupted");
    }
  }
}
