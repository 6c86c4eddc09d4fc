/** Detects a data directory that was put back to an earlier state, as by a volume snapshot. */
@NullMarked
package io.flotilla.node.rollback;

import org.jspecify.annotations.NullMarked;
