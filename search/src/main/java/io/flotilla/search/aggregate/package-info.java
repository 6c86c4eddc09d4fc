/**
 * The steps and reducers of {@code FT.AGGREGATE}, and their division between the shards and the
 * client's node.
 */
@NullMarked
package io.flotilla.search.aggregate;

import org.jspecify.annotations.NullMarked;
