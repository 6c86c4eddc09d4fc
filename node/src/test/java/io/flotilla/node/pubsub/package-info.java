/** Tests of Pub/Sub over real sockets. */
@NullMarked
package io.flotilla.node.pubsub;

import org.jspecify.annotations.NullMarked;
