package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.function.BiConsumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.server.storage.StateFiles;
import org.jspecify.annotations.Nullable;

/**
 * A running replica's term, vote and membership. Each change is durable before the call returns,
 * and a failed write halts the node, because Ratis has already made the change in memory.
 *
 * <p>The files are read only once. Thread-safe; the getters never wait for the disk.
 */
final class RaftStateFiles implements StateFiles {
  private final Path voteFile;
  private final Path membersFile;
  private final BiConsumer<String, Throwable> halt;

  private volatile RaftStorageMetadata vote;
  private volatile @Nullable LogEntryProto members;

  /** Reads the files, and adds the checksum to those that have none. */
  RaftStateFiles(Path voteFile, Path membersFile, BiConsumer<String, Throwable> halt)
      throws IOException {
    this.voteFile = voteFile;
    this.membersFile = membersFile;
    this.halt = halt;
    this.vote = RaftStateFormat.decodeVote(Files.readAllBytes(voteFile));
    replaceIfDifferent(voteFile, RaftStateFormat.encodeVote(vote));
    LogEntryProto stored = readMembers(membersFile);
    if (stored != null) {
      replaceIfDifferent(membersFile, RaftStateFormat.encodeMembers(stored));
    }
    this.members = stored;
    // A killed process may have renamed a file without this.
    DurableFiles.syncDirectory(DurableFiles.parent(voteFile));
  }

  /** Returns null if no membership is stored. */
  private static @Nullable LogEntryProto readMembers(Path file) throws IOException {
    return Files.exists(file) ? RaftStateFormat.decodeMembers(Files.readAllBytes(file)) : null;
  }

  private static void replaceIfDifferent(Path file, byte[] content) throws IOException {
    if (!Arrays.equals(Files.readAllBytes(file), content)) {
      DurableFiles.replace(file, ByteBuffer.wrap(content));
    }
  }

  @Override
  public RaftStorageMetadata getMetadata() {
    return vote;
  }

  @Override
  public synchronized void persist(RaftStorageMetadata next) throws IOException {
    if (!next.equals(vote)) {
      write(voteFile, RaftStateFormat.encodeVote(next));
      vote = next;
    }
  }

  @Override
  public @Nullable RaftConfiguration getConfiguration() {
    LogEntryProto stored = members;
    return stored == null ? null : LogProtoUtils.toRaftConfiguration(stored);
  }

  @Override
  public synchronized void persistConfiguration(LogEntryProto next) {
    if (!next.equals(members)) {
      try {
        write(membersFile, RaftStateFormat.encodeMembers(next));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      members = next;
    }
  }

  /** Ratis interrupts threads on a role change. That is no disk failure, so the write restarts. */
  private void write(Path file, byte[] content) throws IOException {
    boolean interrupted = false;
    try {
      while (true) {
        try {
          DurableFiles.replace(file, ByteBuffer.wrap(content));
          return;
        } catch (ClosedByInterruptException e) {
          interrupted |= Thread.interrupted();
        }
      }
    } catch (IOException e) {
      halt.accept(file + " cannot be written", e);
      throw e;
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  synchronized void scrub(FileScrub scrub) throws IOException {
    scrub.restore(voteFile, RaftStateFormat.encodeVote(vote));
    LogEntryProto stored = members;
    if (stored != null) {
      scrub.restore(membersFile, RaftStateFormat.encodeMembers(stored));
    }
  }
}
