/** Parses the query language of dialects 1 and 2 into clauses. */
@NullMarked
package io.flotilla.search.query;

import org.jspecify.annotations.NullMarked;
