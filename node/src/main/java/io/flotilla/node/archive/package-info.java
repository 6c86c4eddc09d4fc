/** Continuous backup: uploads bases and logs to an archive, and deletes expired ones. */
@NullMarked
package io.flotilla.node.archive;

import org.jspecify.annotations.NullMarked;
