package io.flotilla.node.raft;

import java.lang.reflect.Field;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;
import org.apache.ratis.util.AwaitToRun;
import org.apache.ratis.util.LifeCycle;

/**
 * The thread by which Ratis evicts a log's entries from memory.
 *
 * <p>A log that closes holds its lock while it waits for that thread, which may just have begun to
 * wait for the lock. Each new term wakes it, so a node that hands its leaderships over and stops
 * comes close to that. Ratis offers no way to end the thread first, so its field is read.
 */
final class LogEviction {
  private LogEviction() {}

  /** Ends it without the lock, for a replica that is about to be closed. */
  static void end(Replica replica) {
    RaftServer.Division division = replica.division();
    if (division == null || division.getInfo().getLifeCycleState() != LifeCycle.State.RUNNING) {
      return;
    }
    try {
      Field eviction = SegmentedRaftLog.class.getDeclaredField("cacheEviction");
      eviction.setAccessible(true);
      ((AwaitToRun) eviction.get(division.getRaftLog())).close();
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("this version of Ratis evicts in another way", e);
    }
  }
}
