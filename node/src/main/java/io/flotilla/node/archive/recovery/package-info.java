/** Reads an archive without a cluster: lists it, verifies it, and replays it into a backup file. */
@NullMarked
package io.flotilla.node.archive.recovery;

import org.jspecify.annotations.NullMarked;
