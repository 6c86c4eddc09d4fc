/** Architecture tests for this module: allowed package dependencies and banned APIs. */
@NullMarked
package io.flotilla.architecture;

import org.jspecify.annotations.NullMarked;
