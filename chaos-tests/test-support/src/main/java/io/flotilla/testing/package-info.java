/** Ports, seed and timeouts for the tests of all modules. */
@NullMarked
package io.flotilla.testing;

import org.jspecify.annotations.NullMarked;
