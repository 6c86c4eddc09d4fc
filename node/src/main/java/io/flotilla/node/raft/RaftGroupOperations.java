package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.MembershipException.Reason;
import io.flotilla.node.raft.RaftHost.Members;
import io.flotilla.node.raft.storage.GroupDirectories;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.LogPreflight;
import io.flotilla.node.raft.transport.BootstrappingMembers;
import io.flotilla.node.raft.transport.LinkedServerRpc;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.GroupManagementRequest;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@link RaftHost}'s group operations: creation, removal, membership changes and
 * leadership transfers.
 */
final class RaftGroupOperations {
  private static final Logger log = LoggerFactory.getLogger(RaftGroupOperations.class);

  /** Timeout of a leadership transfer; short, because the leader rejects writes meanwhile. */
  static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(2);

  /** How long a transfer waits for its target to become eligible. Writes continue meanwhile. */
  private static final Duration TARGET_TIMEOUT = Duration.ofSeconds(1);

  private static final Duration TARGET_POLL = Duration.ofMillis(10);

  /** Timeout of a step-down, which does not depend on other nodes. */
  private static final Duration STEP_DOWN_TIMEOUT = Duration.ofSeconds(3);

  /** How long Ratis may take to close a removed replica, for example on a hung disk. */
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

  private final RaftHost host;
  private final RaftServer server;
  private final RatisRequests requests;
  private final GroupDirectories directories;
  private final RaftSettings settings;
  private final TransferTargets targets;

  RaftGroupOperations(
      RaftHost host,
      RaftServer server,
      RatisRequests requests,
      GroupDirectories directories,
      RaftSettings settings) {
    this.host = host;
    this.server = server;
    this.requests = requests;
    this.directories = directories;
    this.settings = settings;
    this.targets = new TransferTargets(settings.electionTimeoutMax());
  }

  // ------------------------------------------------------------ creation and removal

  CompletableFuture<Void> create(
      GroupId group, Collection<Peer> voters, Collection<Peer> listeners) {
    List<RaftPeer> members =
        Stream.concat(
                voters.stream().map(p -> raftPeer(p, RaftPeerRole.FOLLOWER)),
                listeners.stream().map(p -> raftPeer(p, RaftPeerRole.LISTENER)))
            .toList();
    if (voters.isEmpty() || members.stream().noneMatch(p -> p.getId().equals(requests.peerId()))) {
      throw new IllegalArgumentException(
          "group " + group + " must have a voter and include this node");
    }
    return add(group, RaftGroup.valueOf(RatisRequests.id(group), members));
  }

  CompletableFuture<Void> joinEmpty(GroupId group) {
    return add(group, RaftGroup.valueOf(RatisRequests.id(group)));
  }

  private CompletableFuture<Void> add(GroupId group, RaftGroup members) {
    if (host.replica(group) != null) {
      return RatisRequests.failed(group, Reason.GROUP_EXISTS, "this node already has a replica");
    }
    try {
      GroupDirectory directory = directories.of(group);
      LogPreflight.inspect(directory, settings.entryBytesMax());
      Files.createDirectories(directory.root());
      directory.create();
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
    // RECOVER, not FORMAT: resumes an interrupted creation of the directory.
    return RatisRequests.outcome(
            group,
            server.groupManagementAsync(
                GroupManagementRequest.newAdd(
                    requests.client(), requests.peerId(), requests.nextCallId(), members, false)))
        .thenRun(() -> attach(group))
        .whenComplete((ok, e) -> {
          if (e != null) {
            Replica unopened = host.forget(group);
            if (unopened != null) {
              unopened.close();
            }
          }
        });
  }

  private void attach(GroupId group) {
    Replica replica = host.replica(group);
    if (replica != null) {
      try {
        replica.attach(server.getDivision(RatisRequests.id(group)));
      } catch (IOException e) {
        throw new CompletionException(e);
      }
    }
  }

  CompletableFuture<Void> rejoin(GroupId group, LogPosition fence) {
    if (host.replica(group) != null) {
      return reopen(group);
    }
    try {
      directories.of(group).create();
      directories.of(group).rejoinFence().write(fence);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
    return joinEmpty(group);
  }

  CompletableFuture<Void> reopenIfRemoved(GroupId group) {
    Replica replica = host.replica(group);
    return replica != null && replica.isRemoved()
        ? reopen(group)
        : CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<Void> reopen(GroupId group) {
    return close(group)
        .thenCompose(closed -> {
          directories.forget(group);
          return joinEmpty(group);
        });
  }

  CompletableFuture<Void> remove(GroupId group, boolean wipe) {
    return close(group)
        .thenRunAsync(
            () -> {
              try {
                if (wipe) {
                  directories.markForDeletion(group);
                } else {
                  directories.archive(group);
                }
                directories.quarantine().release(group);
              } catch (IOException e) {
                throw new CompletionException(e);
              }
              requests.backgroundExecutor().execute(host::finishRemovals);
            },
            requests.backgroundExecutor());
  }

  private CompletableFuture<Void> close(GroupId group) {
    Replica replica = host.replica(group);
    if (replica == null) {
      return noReplica(group);
    }
    replica.closing();
    directories.of(group).retire();
    return requests
        .submit(
            group,
            () ->
                server.groupManagementAsync(
                    GroupManagementRequest.newRemove(
                        requests.client(),
                        requests.peerId(),
                        requests.nextCallId(),
                        RatisRequests.id(group),
                        false,
                        false)))
        .orTimeout(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
        .exceptionally(e -> {
          if (e instanceof TimeoutException) {
            log.error(
                "Ratis did not close a replica in time, continuing without waiting for it:"
                    + " group={} timeoutSeconds={}",
                group,
                CLOSE_TIMEOUT.toSeconds());
            return null;
          }
          throw e instanceof CompletionException c ? c : new CompletionException(e);
        })
        .thenRunAsync(
            () -> {
              host.journal().closeLog(group);
              host.forget(group);
              replica.close();
              if (server.getServerRpc() instanceof LinkedServerRpc linked) {
                linked.forgetClosed();
              }
            },
            requests.backgroundExecutor());
  }

  // ------------------------------------------------------------ membership

  CompletableFuture<Void> addMembers(
      GroupId group, Collection<Peer> voters, Collection<Peer> listeners) {
    GroupStatus now = host.status(group);
    if (now == null) {
      return noReplica(group);
    }
    // Ratis's ADD mode is not used because it drops the existing listeners.
    Members members = new Members(now.voters(), now.listeners());
    return changeMembers(group, members, members.with(voters, listeners));
  }

  CompletableFuture<Void> changeMembers(GroupId group, Members expected, Members wanted) {
    Replica replica = host.replica(group);
    RaftServer.Division d = replica == null ? null : replica.division();
    if (replica == null || d == null) {
      return noReplica(group);
    }
    MembershipChange change = new MembershipChange(replica, expected, wanted, settings);
    Members next = change.firstStep(d);

    CompletableFuture<Void> step =
        requests.submit(
            group,
            () -> {
              change.check(d);
              if (change.addsNewMembers() && replica.newMembers().needFreshLeader(d)) {
                renewLeader(replica);
              }
              change.awaitPromoted(d);
              return server.setConfigurationAsync(
                  new SetConfigurationRequest(
                      requests.client(),
                      requests.peerId(),
                      RatisRequests.id(group),
                      requests.nextCallId(),
                      arguments(expected, next)));
            });
    return next.equals(wanted)
        ? step
        : step.thenCompose(done -> changeMembers(group, next, wanted));
  }

  private static SetConfigurationRequest.Arguments arguments(Members expected, Members wanted) {
    return SetConfigurationRequest.Arguments.newBuilder()
        .setMode(SetConfigurationRequest.Mode.COMPARE_AND_SET)
        .setServersInCurrentConf(raftPeers(expected.voters(), RaftPeerRole.FOLLOWER))
        .setListenersInCurrentConf(raftPeers(expected.listeners(), RaftPeerRole.LISTENER))
        .setServersInNewConf(raftPeers(wanted.voters(), RaftPeerRole.FOLLOWER))
        .setListenersInNewConf(raftPeers(wanted.listeners(), RaftPeerRole.LISTENER))
        .build();
  }

  /**
   * Transfers leadership or forces a re-election, because this leader cannot add members safely
   * ({@link BootstrappingMembers}).
   *
   * @throws MembershipException always: the caller must retry on the next leader
   */
  private void renewLeader(Replica replica) {
    GroupStatus status = host.status(replica.group());
    List<NodeId> next = status == null ? List.of() : targets.eligible(status);
    log.info("changing the leader before adding members: group={}", replica.group());
    if (!next.isEmpty()) {
      transferLeadership(replica.group(), next.getFirst()).join();
    } else {
      stepDown(replica.group()).join();
    }
    throw new MembershipException(
        replica.group(),
        Reason.NOT_LEADER,
        "leadership was changed so that members can be added; retry on the new leader",
        null);
  }

  private static List<RaftPeer> raftPeers(Collection<Peer> peers, RaftPeerRole role) {
    return peers.stream().map(p -> raftPeer(p, role)).collect(Collectors.toList());
  }

  static RaftPeer raftPeer(Peer p, RaftPeerRole role) {
    return RaftPeer.newBuilder()
        .setId(p.node().hex())
        .setAddress(p.address())
        .setStartupRole(role)
        .build();
  }

  // ------------------------------------------------------------ leadership

  TransferTargets transferTargets() {
    return targets;
  }

  CompletableFuture<Void> transferLeadership(GroupId group, NodeId target) {
    return transferLeadership(group, target, /* checkEligibility= */ true);
  }

  CompletableFuture<Void> transferLeadership(
      GroupId group, NodeId target, boolean checkEligibility) {
    Replica replica = host.replica(group);
    RaftServer.Division d = replica == null ? null : replica.division();
    if (replica == null || d == null) {
      return noReplica(group);
    }
    RaftPeerId to = RaftPeerId.valueOf(target.hex());
    return requests.submit(
        group,
        () -> {
          if (replica.isLeader() && !target.equals(host.self())) {
            checkTransfer(replica, d, to);
            if (checkEligibility) {
              awaitEligible(group, target);
              checkTransfer(replica, d, to); // the group may have changed meanwhile
            }
            replica.deferredFollowers().needAll(TRANSFER_TIMEOUT);
          }
          return transfer(group, to, TRANSFER_TIMEOUT);
        });
  }

  /**
   * Rejects impossible transfers early. Ratis reports them with its own messages, and if it has no
   * appender for the target it throws and rejects all later writes.
   */
  private static void checkTransfer(Replica replica, RaftServer.Division d, RaftPeerId to) {
    if (!d.getRaftConf().getPreviousPeers().isEmpty() || replica.newMembers().hasBootstrapping(d)) {
      throw new MembershipException(
          replica.group(), Reason.CHANGE_UNDER_WAY, "a membership change is in progress", null);
    }
    if (d.getRaftConf().getPeer(to) == null) {
      throw new MembershipException(
          replica.group(), Reason.NOT_ALLOWED, "node " + to + " is not a voter in the group", null);
    }
    if (!BootstrappingMembers.appenderTargets(d).contains(to)) {
      throw new MembershipException(
          replica.group(),
          Reason.CHANGE_UNDER_WAY,
          "the group is about to elect another leader",
          null);
    }
  }

  private void awaitEligible(GroupId group, NodeId target) {
    long startNanos = System.nanoTime();
    while (true) {
      GroupStatus status = host.status(group);
      if (status == null || status.role() != GroupStatus.Role.LEADER) {
        throw new MembershipException(
            group, Reason.NOT_LEADER, "this node is no longer the leader", null);
      }
      String obstacle = targets.obstacle(status, target);
      if (obstacle == null) {
        return;
      }
      if (System.nanoTime() - startNanos >= TARGET_TIMEOUT.toNanos()
          || Thread.currentThread().isInterrupted()) {
        throw new MembershipException(
            group,
            Reason.TARGET_NOT_READY,
            "the target cannot take over because it " + obstacle,
            null);
      }
      LockSupport.parkNanos(TARGET_POLL.toNanos());
    }
  }

  CompletableFuture<Void> stepDown(GroupId group) {
    return host.replica(group) == null
        ? noReplica(group)
        : requests.submit(group, () -> transfer(group, null, STEP_DOWN_TIMEOUT));
  }

  private CompletableFuture<RaftClientReply> transfer(
      GroupId group, @Nullable RaftPeerId target, Duration timeout) throws IOException {
    return server.transferLeadershipAsync(
        new TransferLeadershipRequest(
            requests.client(),
            requests.peerId(),
            RatisRequests.id(group),
            requests.nextCallId(),
            target,
            timeout.toMillis()));
  }

  static <T> CompletableFuture<T> noReplica(GroupId group) {
    return RatisRequests.failed(group, Reason.NO_SUCH_GROUP, "this node has no replica");
  }
}
