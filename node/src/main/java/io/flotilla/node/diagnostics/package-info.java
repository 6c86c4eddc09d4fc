/** A node's part of a debug bundle, which never contains keys, values, passwords or tokens. */
@NullMarked
package io.flotilla.node.diagnostics;

import org.jspecify.annotations.NullMarked;
