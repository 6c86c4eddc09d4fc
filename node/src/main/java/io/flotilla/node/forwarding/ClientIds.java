package io.flotilla.node.forwarding;

import io.flotilla.statemachine.ids.NodeId;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * The IDs of plain clients, which differ between nodes because all nodes look like one server.
 *
 * <p>An ID consists of 20 bits of its node's ID and a 32-bit counter, and thus stays below 2^53,
 * where JavaScript and Lua lose precision. If two nodes share these bits, which has a chance of one
 * in a million per pair, their clients can have equal IDs.
 */
public final class ClientIds {
  private static final int COUNTER_BITS = 32;
  private static final int NODE_DIGITS = 5;

  private ClientIds() {}

  /**
   * Returns the ID for a new client of the node. The counter wraps around, and skips IDs in use.
   */
  public static long next(NodeId node, LongSupplier counter, LongPredicate isInUse) {
    long id;
    do {
      id = baseOf(node) + counter.getAsLong() % (1L << COUNTER_BITS);
    } while (isInUse.test(id));
    return id;
  }

  /** The number that a node adds to its counter. */
  private static long baseOf(NodeId node) {
    return (1 + Long.parseLong(node.hex(), 0, NODE_DIGITS, 16)) << COUNTER_BITS;
  }

  /** Whether this is the ID of one of the node's plain clients. */
  public static boolean belongsTo(long client, NodeId node) {
    return client >>> COUNTER_BITS == baseOf(node) >>> COUNTER_BITS;
  }
}
