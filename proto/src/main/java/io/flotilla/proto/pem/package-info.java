/** The PEM certificate format, which the node and the CLI must read in the same way. */
@NullMarked
package io.flotilla.proto.pem;

import org.jspecify.annotations.NullMarked;
