/** Shared support for commands that are sent to one node and take effect on the whole cluster. */
@NullMarked
package io.flotilla.node.clusterwide;

import org.jspecify.annotations.NullMarked;
