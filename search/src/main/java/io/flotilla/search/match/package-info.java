/** The clauses of a query, and their evaluation on a view within a budget. */
@NullMarked
package io.flotilla.search.match;

import org.jspecify.annotations.NullMarked;
