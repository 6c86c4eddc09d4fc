package io.flotilla.node.raft;

import io.flotilla.node.proposal.LogPosition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;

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
   * Throws if this replica must not vote, or not for this candidate.
   *
   * @param lastIndex where the replica's own log ends
   */
  void admitVote(TermIndexProto candidateLast, long lastIndex) throws IOException {
    admitCandidate(candidateLast);
    if (!isReachedBy(lastIndex)) {
      throw new IOException("this replica is still catching up");
    }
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
