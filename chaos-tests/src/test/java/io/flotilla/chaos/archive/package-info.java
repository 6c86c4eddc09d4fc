/** Tests continuous backup as its users run it. */
@NullMarked
package io.flotilla.chaos.archive;

import org.jspecify.annotations.NullMarked;
