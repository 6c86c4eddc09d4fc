package io.flotilla.statemachine.command;

/** How the node merges the replies of the shards in a command's {@link Coverage}. */
public enum ReplyMerge {
  /** Only one shard runs the command. */
  NONE,
  /** The sum of the integers. */
  SUM,
  /** The common reply if all shards succeed. */
  ALL_SUCCEEDED,
  /** The concatenation of the arrays. */
  CONCATENATION,
  /** One shard's reply, chosen at random and weighted by key count. */
  RANDOM,
  /** SCAN's cursor visits one shard at a time, in slot order. */
  CURSOR,
  /** The element-wise minimum of the arrays, which have one integer per subcommand argument. */
  MIN,
  /** Like {@link #MIN}, with the maximum. */
  MAX,
  /** The script, from any shard that caches it. */
  SCRIPT
}
