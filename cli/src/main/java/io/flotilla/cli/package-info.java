/**
 * The {@code flotilla} command-line tool: commands that use the admin gRPC API, and management of
 * local clusters.
 */
@NullMarked
package io.flotilla.cli;

import org.jspecify.annotations.NullMarked;
