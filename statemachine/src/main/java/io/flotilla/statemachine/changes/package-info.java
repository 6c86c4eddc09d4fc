/**
 * Change records: the Redis commands that repeat the effects of applied entries on a Redis replica,
 * and the merge of several shards' records into one stream. Replicated state never depends on them.
 */
@NullMarked
package io.flotilla.statemachine.changes;

import org.jspecify.annotations.NullMarked;
