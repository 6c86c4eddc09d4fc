/** Statistics shared by all sessions of a node: counters, rates, the slow log and per-slot load. */
@NullMarked
package io.flotilla.node.session.stats;

import org.jspecify.annotations.NullMarked;
