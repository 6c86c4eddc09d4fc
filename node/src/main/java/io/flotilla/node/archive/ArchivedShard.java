package io.flotilla.node.archive;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.LocalLog;
import io.flotilla.proto.snapshot.ArchiveState;
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import java.util.function.LongFunction;

/** A shard's replica on this node, as archiving uses it. Thread-safe. */
public interface ArchivedShard {
  /** The replica's state after one entry. */
  record Applied(long index, int featureLevel, ArchiveState archive) {}

  GroupId group();

  /** The term in which this replica is the leader and ready; -1 if it is not. */
  long leaderTerm();

  /** The leader's time, less {@link #clockSkewMillis}. */
  long nowMillis();

  /** How far the leader's time is ahead of the {@link MajorityClock}; 0 within its tolerance. */
  long clockSkewMillis();

  /** The state after the last {@link LogEntry.Archived} entry, whose flushes may be outdated. */
  ArchiveState archiveState();

  /** Blocks until the replica's loop has reported its state. */
  Applied applied() throws IOException, InterruptedException;

  /** Blocks until the entry is applied here, and returns its index. */
  long commit(LongFunction<LogEntry> entry) throws IOException, InterruptedException;

  /** Whether {@code raft.skip-entries} lists the entry. */
  boolean isSkipped(long term, long index);

  /** See {@link LocalLog#contains}. */
  boolean hasEntry(long index) throws IOException;

  /** See {@link LocalLog#read}. */
  void read(long first, long last, LocalLog.Visitor visitor) throws IOException;

  /** See {@link LocalLog#purgeableFrom}. */
  LocalLog.Extent purgeableFrom(long index) throws IOException;

  /** Starts to purge what the last snapshot left for the archive, if that is no longer retained. */
  void purgeReleased();
}
