package io.flotilla.node.metadata;

/** What the metadata leader observes of a node, for the choice of preferred leaders. */
public enum NodeCondition {
  FIT,
  /** It reports a problem, and decides itself how long to back off afterward. */
  UNFIT,
  /** It is unreachable, or short of memory or disk space. */
  FAILED,
  /** It is drained or shutting down, so its next absence is no failure. */
  LEAVING
}
