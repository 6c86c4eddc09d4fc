/** Node-to-node frames over Netty: ReadIndex rounds, leader hints, RPCs and fan-out. */
@NullMarked
package io.flotilla.node.peer;

import org.jspecify.annotations.NullMarked;
