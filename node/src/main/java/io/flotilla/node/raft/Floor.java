package io.flotilla.node.raft;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;

/**
 * An entry that was committed before a replica began to be filled.
 *
 * <p>A node that gave its replica away and gets one again has forgotten its votes and its log,
 * under the same id. A member that has slept through both still counts it, and the two would be a
 * majority of the members of old. Nobody whose log ends before a committed entry can rightly lead,
 * so such a one is not answered.
 *
 * <p>Until the replica's own log reaches the entry it may hold members of old too, itself perhaps
 * as the only voter. So it does not vote until then, and is thrown away at a start.
 */
final class Floor {
  private final Path file;

  Floor(Path file) {
    this.file = file;
  }

  void write(LogPosition entry) throws IOException {
    ByteBuffer floor =
        ByteBuffer.allocate(3 * Long.BYTES).putLong(0).putLong(entry.term()).putLong(entry.index());
    Disk.replace(file, floor.putLong(0, checksum(floor)).flip());
  }

  /** Throws if a log that ends so must not be elected. */
  void admitCandidate(TermIndexProto last) throws IOException {
    admit(last.getTerm(), last.getIndex());
  }

  /**
   * Passes a vote request to the server, for either transport.
   *
   * @throws IOException if the candidate's log or the replica's own ends before the group's floor
   */
  static RequestVoteReplyProto vote(RaftServer server, RequestVoteRequestProto request)
      throws IOException {
    RaftGroupId group = RaftGroupId.valueOf(request.getServerRequest().getRaftGroupId().getId());
    long lastIndex = server.getDivision(group).getRaftLog().getNextIndex() - 1;
    Path groups = RaftServerConfigKeys.storageDir(server.getProperties()).getFirst().toPath();
    Floor floor = new GroupFolder(new GroupId(group.getUuid()), groups).floor();
    floor.admitCandidate(request.getCandidateLastEntry());
    if (!floor.isReachedBy(lastIndex)) {
      throw new IOException("this replica is still catching up");
    }
    return server.requestVote(request);
  }

  /** Throws if the leader of this term was deposed long ago. */
  void admitLeader(long term) throws IOException {
    admit(term, Long.MAX_VALUE);
  }

  boolean isReachedBy(long lastIndex) throws IOException {
    return lastIndex >= read().index();
  }

  private void admit(long term, long index) throws IOException {
    LogPosition floor = read();
    if (term < floor.term() || (term == floor.term() && index < floor.index())) {
      throw new IOException("the group has gone on without this log");
    }
  }

  private LogPosition read() throws IOException {
    if (!Files.exists(file)) {
      return LogPosition.NONE;
    }
    ByteBuffer floor = ByteBuffer.wrap(Files.readAllBytes(file));
    if (floor.remaining() != 3 * Long.BYTES || floor.getLong() != checksum(floor)) {
      throw new UntrustedDataException(file + " is damaged");
    }
    return new LogPosition(floor.getLong(), floor.getLong());
  }

  private static long checksum(ByteBuffer floor) {
    CRC32C sum = new CRC32C();
    sum.update(floor.slice(Long.BYTES, 2 * Long.BYTES));
    return sum.getValue();
  }
}
