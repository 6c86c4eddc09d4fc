/** The limits, errors, budgets and input cursors that all parts of search share. */
@NullMarked
package io.flotilla.search.common;

import org.jspecify.annotations.NullMarked;
