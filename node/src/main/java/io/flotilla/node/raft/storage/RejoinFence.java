package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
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
import org.jspecify.annotations.Nullable;

/**
 * Persists the position of an entry that was committed before a replica started catching up.
 *
 * <p>A node that drops its replica and later gets a new one has lost its votes and log, but keeps
 * its id. A member that missed both changes still counts it, and the two could form a quorum of the
 * old configuration. A node whose log ends before a committed entry cannot be a valid leader, so
 * its requests are rejected.
 *
 * <p>Until the replica's own log reaches the fence, it too may hold an old configuration, possibly
 * with itself as the only voter. Until then it neither votes nor leads, and it is discarded on
 * restart.
 */
public final class RejoinFence {
  /** A fence that admits no leader and no candidate; see {@link Quarantine}. */
  static final LogPosition CLOSED = new LogPosition(Long.MAX_VALUE, Long.MAX_VALUE);

  private final Path file;

  /** The position that was last read or written. Guarded by this. */
  private @Nullable LogPosition stored;

  public RejoinFence(Path file) {
    this.file = file;
  }

  public synchronized void write(LogPosition entry) throws IOException {
    DurableFiles.replace(file, ByteBuffer.wrap(encode(entry)));
    stored = entry;
  }

  synchronized void scrub(FileScrub scrub) throws IOException {
    if (stored != null) {
      scrub.restore(file, encode(stored));
    }
  }

  private static byte[] encode(LogPosition entry) {
    ByteBuffer fence =
        ByteBuffer.allocate(3 * Long.BYTES).putLong(0).putLong(entry.term()).putLong(entry.index());
    return fence.putLong(0, checksum(fence)).array();
  }

  /** Throws if a candidate with this last entry must not be elected. */
  public void admitCandidate(TermIndexProto last) throws IOException {
    admit(last.getTerm(), last.getIndex());
  }

  /**
   * Passes a vote request to the server, for either transport.
   *
   * @throws IOException if the candidate's log or the replica's own ends before the group's fence
   */
  public static RequestVoteReplyProto vote(RaftServer server, RequestVoteRequestProto request)
      throws IOException {
    RaftGroupId group = RaftGroupId.valueOf(request.getServerRequest().getRaftGroupId().getId());
    long lastIndex = server.getDivision(group).getRaftLog().getNextIndex() - 1;
    Path groups = RaftServerConfigKeys.storageDir(server.getProperties()).getFirst().toPath();
    RejoinFence fence = new GroupDirectory(new GroupId(group.getUuid()), groups).rejoinFence();
    fence.admitCandidate(request.getCandidateLastEntry());
    if (!fence.isReachedBy(lastIndex)) {
      throw new IOException("this replica is still catching up");
    }
    return server.requestVote(request);
  }

  /** Throws if the leader's term is older than the fence. */
  public void admitLeader(long term) throws IOException {
    admit(term, Long.MAX_VALUE);
  }

  public boolean isReachedBy(long lastIndex) throws IOException {
    return lastIndex >= read().index();
  }

  /** The fence's index, or -1. Damage to a file that was already read has no effect. */
  public synchronized long index() throws IOException {
    return (stored != null ? stored : read()).index();
  }

  private void admit(long term, long index) throws IOException {
    LogPosition fence = read();
    if (fence.equals(CLOSED)) {
      throw new IOException("this replica is damaged, and waits to be removed from its group");
    }
    if (term < fence.term() || (term == fence.term() && index < fence.index())) {
      throw new IOException(
          "the sender's log is behind the position that this rejoining replica must catch"
              + " up to");
    }
  }

  synchronized LogPosition read() throws IOException {
    if (!Files.exists(file)) {
      return LogPosition.NONE;
    }
    ByteBuffer fence = ByteBuffer.wrap(ReplicaFiles.read(file));
    if (fence.remaining() != 3 * Long.BYTES || fence.getLong() != checksum(fence)) {
      throw new CorruptStorageException(file + " is damaged");
    }
    stored = new LogPosition(fence.getLong(), fence.getLong());
    return stored;
  }

  private static long checksum(ByteBuffer fence) {
    CRC32C sum = new CRC32C();
    sum.update(fence.slice(Long.BYTES, 2 * Long.BYTES));
    return sum.getValue();
  }
}
