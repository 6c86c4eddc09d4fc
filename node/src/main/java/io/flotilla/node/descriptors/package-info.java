/**
 * Divides the process's file descriptors, so that connections cannot take those that storage and
 * peers need. {@link io.flotilla.node.descriptors.DescriptorPlan} has the arithmetic, and every
 * listener applies a {@link io.flotilla.node.descriptors.ConnectionLimit}.
 */
@NullMarked
package io.flotilla.node.descriptors;

import org.jspecify.annotations.NullMarked;
