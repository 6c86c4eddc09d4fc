/** Renders admin API responses as tables, text and JSON, and displays progress. */
@NullMarked
package io.flotilla.cli.output;

import org.jspecify.annotations.NullMarked;
