/** Pub/Sub: subscriptions, and message delivery on this node and between nodes. */
@NullMarked
package io.flotilla.node.pubsub;

import org.jspecify.annotations.NullMarked;
