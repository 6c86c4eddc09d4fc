/** The names and encoding of an archive's objects. */
@NullMarked
package io.flotilla.node.archive.format;

import org.jspecify.annotations.NullMarked;
