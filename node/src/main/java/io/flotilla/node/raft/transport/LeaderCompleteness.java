package io.flotilla.node.raft.transport;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.KnownCommits;
import io.flotilla.node.consensus.KnownCommits.Commit;
import io.flotilla.node.consensus.LogPosition;
import java.io.IOException;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Rejects a leader whose log lacks an entry that this replica knows to be committed.
 *
 * <p>Raft's Leader Completeness property rules that out, unless a voter has lost what it
 * acknowledged. This replica may then hold the only copy of acknowledged writes. Ratis forgets the
 * commit index at a restart, and would replace them like any uncommitted entries.
 */
public final class LeaderCompleteness {
  /** Implemented by the replica's Ratis state machine, the only way there from a division. */
  public interface Source {
    KnownCommits knownCommits();
  }

  private final RaftServer.Division replica;

  LeaderCompleteness(RaftServer.Division replica) {
    this.replica = replica;
  }

  void require(AppendEntriesRequestProto request) throws IOException {
    require(
        request.getServerRequest(),
        request.getLeaderTerm(),
        committed ->
            Stream.concat(
                    Stream.of(TermIndex.valueOf(request.getPreviousLog())),
                    request.getEntriesList().stream().map(TermIndex::valueOf))
                .anyMatch(entry -> conflicts(entry, committed)));
  }

  void require(InstallSnapshotRequestProto request) throws IOException {
    TermIndex last = TermIndex.valueOf(request.getSnapshotChunk().getTermIndex());
    require(
        request.getServerRequest(),
        request.getLeaderTerm(),
        // Each term begins with a configuration entry, so a later term has one after the commit.
        committed ->
            conflicts(last, committed)
                || (last.getTerm() > committed.term()
                    && request.hasLastRaftConfigurationLogEntryProto()
                    && request.getLastRaftConfigurationLogEntryProto().getIndex()
                        <= committed.index()));
  }

  private void require(RaftRpcRequestProto header, long leaderTerm, Predicate<LogPosition> lacks)
      throws IOException {
    if (!(replica.getStateMachine() instanceof Source source)) {
      return;
    }
    GroupId group = new GroupId(replica.getMemberId().getGroupId().getUuid());
    Commit known = source.knownCommits().latest(group);
    if (known == null || leaderTerm < Math.max(known.term(), replica.getInfo().getCurrentTerm())) {
      return; // A deposed leader may lack later commits.
    }
    String leader = header.getRequestorId().toStringUtf8();
    boolean secondLeader =
        leaderTerm == known.term()
            && !known.leaderId().isEmpty()
            && !known.leaderId().equals(leader);
    if (secondLeader || lacks.test(known.entry())) {
      String conflict =
          "node %s leads group %s in term %s with a history that conflicts with committed entry %s of term %s"
              .formatted(leader, group, leaderTerm, known.entry().index(), known.entry().term());
      source.knownCommits().onConflict(conflict);
      throw new IOException(conflict);
    }
  }

  /** Whether no log can hold both entries. Term 0 stands for no entry. */
  private boolean conflicts(TermIndex entry, LogPosition committed) {
    if (entry.getTerm() <= 0) {
      return false;
    }
    if (entry.getIndex() >= committed.index() && entry.getTerm() < committed.term()) {
      return true;
    }
    if (entry.getIndex() > committed.index()) {
      return false;
    }
    RaftLog log = replica.getRaftLog();
    TermIndex own = log.getTermIndex(entry.getIndex());
    return entry.getTerm() > committed.term()
        || (own != null
            && !own.equals(entry)
            && TermIndex.valueOf(committed.term(), committed.index())
                .equals(log.getTermIndex(committed.index())));
  }
}
