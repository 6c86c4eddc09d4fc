/** Collects the diagnostics of all nodes into a zip file for a bug report. */
@NullMarked
package io.flotilla.cli.bundle;

import org.jspecify.annotations.NullMarked;
