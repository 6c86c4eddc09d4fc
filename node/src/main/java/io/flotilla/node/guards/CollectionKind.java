package io.flotilla.node.guards;

/** The extent of a garbage collection, which determines how much garbage it may leave. */
public enum CollectionKind {
  /** A young or mixed collection. Any amount of garbage may remain. */
  PARTIAL,

  /** The end of concurrent marking. G1 frees most of the garbage later, in mixed collections. */
  CYCLE,

  /** A stop-the-world collection of the whole heap. No garbage remains. */
  FULL
}
