/**
 * A replica's files: log segments, snapshots, the term and vote, and the checks that they pass
 * before Ratis opens them. Start with {@code GroupDirectory}, which shows the layout, and {@code
 * LogPreflight}. {@code Journal} makes the entries of all replicas durable together.
 *
 * <p>Internal to {@code node.raft} and the wiring, except for {@code PinnedSnapshot}.
 */
@NullMarked
package io.flotilla.node.raft.storage;

import org.jspecify.annotations.NullMarked;
