/**
 * Forwards plain clients' commands from their node, the <i>origin</i>, to the leaders of their
 * shards, and sends them again after a failover without running any twice.
 *
 * <pre>
 *   origin:  session ─► ForwardingStrand ─► Sender ══ Link ══╗
 *   leader:                  shard ◄─ ReceivedRun ◄─ Receiver ◄╝
 * </pre>
 *
 * <p>A <i>run</i> is a sequence of one connection's consecutive commands for one shard. A
 * connection has one run in flight, which keeps its order across shards, retries and slot moves. A
 * run with a write is logged whole, so that a resent read cannot see a later write of its own run;
 * the state machine's {@code Deduplicator} recognizes the copies. An origin that leads the shard
 * uses the same path, because two paths could reorder commands when leadership moves.
 *
 * <p>Reading order: {@code Message}, {@code ForwardingStrand}, {@code Sender}, {@code ReceivedRun}.
 * Everything except the strands runs on the home loop.
 */
@NullMarked
package io.flotilla.node.forwarding;

import org.jspecify.annotations.NullMarked;
