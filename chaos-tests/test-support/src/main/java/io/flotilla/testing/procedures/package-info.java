/** The search of an operator's procedures, which runs on a model and on real servers. */
@NullMarked
package io.flotilla.testing.procedures;

import org.jspecify.annotations.NullMarked;
