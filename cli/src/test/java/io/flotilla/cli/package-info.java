/** Tests for the CLI. */
@NullMarked
package io.flotilla.cli;

import org.jspecify.annotations.NullMarked;
