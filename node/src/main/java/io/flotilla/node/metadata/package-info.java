/**
 * Hosts the metadata group and publishes its state: the immutable {@code ClusterView} and
 * best-effort leader hints.
 */
@NullMarked
package io.flotilla.node.metadata;

import org.jspecify.annotations.NullMarked;
