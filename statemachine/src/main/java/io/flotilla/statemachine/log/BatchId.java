package io.flotilla.statemachine.log;

import io.flotilla.statemachine.ids.NodeId;

/**
 * Globally unique ID of a batch: the proposing node, its process incarnation, and a sequence
 * number. A node that lost leadership uses it to recognize its own proposals.
 *
 * @param node the proposing node
 * @param incarnation a number drawn on each start of that node
 * @param number counts up from 1 in each incarnation, across all shards
 */
public record BatchId(NodeId node, long incarnation, long number) {}
