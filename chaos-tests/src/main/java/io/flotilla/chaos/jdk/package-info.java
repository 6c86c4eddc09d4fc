/** Code that the harness adds to the module {@code java.base} of a node's JVM. */
@NullMarked
package io.flotilla.chaos.jdk;

import org.jspecify.annotations.NullMarked;
