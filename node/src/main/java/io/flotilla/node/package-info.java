/**
 * The entry point of the node process: {@code Main} reads the configuration and runs the node that
 * {@code node.server} assembles.
 */
@NullMarked
package io.flotilla.node;

import org.jspecify.annotations.NullMarked;
