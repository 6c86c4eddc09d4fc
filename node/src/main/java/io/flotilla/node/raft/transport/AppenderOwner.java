package io.flotilla.node.raft.transport;

import io.flotilla.statemachine.ids.NodeId;

/**
 * The replica whose log an appender sends, as the transport sees it. The replica's Ratis state
 * machine implements this, because an appender can reach no other Flotilla object through its
 * division. Called on Ratis's threads.
 */
public interface AppenderOwner {
  /** The members that this replica bootstraps while it leads. */
  BootstrappingMembers newMembers();

  /**
   * Called when the log or the snapshot cannot be sent, which damage would explain. Never blocks.
   */
  void suspectDamagedFiles();

  /** The followers whose entries this replica defers while it leads. */
  DeferredFollowers deferredFollowers();

  /** The snapshots from which followers are catching up. */
  SnapshotTransfers snapshotTransfers();

  /** Called when a follower no longer needs a snapshot's file. Never blocks. */
  void snapshotSent();

  /** Called on the appender's thread when that thread starts. */
  void appenderStarted(NodeId follower, LinkedAppender appender);

  /** Called on the appender's thread when that thread ends, for any reason. */
  void appenderStopped(NodeId follower, LinkedAppender appender);
}
