/** Lint checks of the repository's files that no compiler covers. */
@NullMarked
package io.flotilla.tidy;

import org.jspecify.annotations.NullMarked;
