/** The expressions of APPLY and FILTER, and the values that they compute. */
@NullMarked
package io.flotilla.search.expression;

import org.jspecify.annotations.NullMarked;
