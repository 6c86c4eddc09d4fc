/** Tests that enforce this module's structure: allowed package dependencies and forbidden APIs. */
@NullMarked
package io.flotilla.architecture;

import org.jspecify.annotations.NullMarked;
