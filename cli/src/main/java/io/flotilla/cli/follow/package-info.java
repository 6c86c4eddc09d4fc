/** Keeps the cluster equal to a running Redis, and ends the migration with a verified cut-over. */
@NullMarked
package io.flotilla.cli.follow;

import org.jspecify.annotations.NullMarked;
