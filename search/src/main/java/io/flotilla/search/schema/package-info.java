/** Index definitions and the parser of {@code FT.CREATE}, which do not depend on Lucene. */
@NullMarked
package io.flotilla.search.schema;

import org.jspecify.annotations.NullMarked;
