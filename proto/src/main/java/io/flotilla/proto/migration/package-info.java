/** The rules of migrations and standbys, which the node and the CLI must apply in the same way. */
@NullMarked
package io.flotilla.proto.migration;

import org.jspecify.annotations.NullMarked;
