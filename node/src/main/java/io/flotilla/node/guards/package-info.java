/** What watches disk, heap and replicas, so that a node refuses work before it fails at it. */
@NullMarked
package io.flotilla.node.guards;

import org.jspecify.annotations.NullMarked;
