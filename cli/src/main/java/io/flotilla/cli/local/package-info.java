/**
 * The local cluster behind {@code flotilla up} and {@code down}: its directory, ports, node
 * processes and readiness.
 */
@NullMarked
package io.flotilla.cli.local;

import org.jspecify.annotations.NullMarked;
