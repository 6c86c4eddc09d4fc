package io.flotilla.node.raft;

/** How full a node's disk is, which decides the files that its replicas keep. */
public enum DiskSpace {
  AMPLE,

  /**
   * The node still leads and accepts writes. A replica keeps only its latest snapshot, the log
   * after it, and what the archive and its snapshot transfers need.
   */
  NEARLY_LOW,

  /** A replica also drops the files and the log of its snapshot transfers. */
  LOW
}
