/**
 * The entry point of the {@code flotilla} command-line tool: the root command, its error handling
 * and the generator of the reference page. The subcommands are in {@code command}.
 */
@NullMarked
package io.flotilla.cli;

import org.jspecify.annotations.NullMarked;
