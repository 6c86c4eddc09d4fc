/**
 * The subcommands of {@code flotilla} and their options. Only the root package depends on this one.
 */
@NullMarked
package io.flotilla.cli.command;

import org.jspecify.annotations.NullMarked;
