/** The node's log output: its format, level and size, and the escaping of untrusted text. */
@NullMarked
package io.flotilla.node.logging;

import org.jspecify.annotations.NullMarked;
