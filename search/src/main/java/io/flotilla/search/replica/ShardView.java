package io.flotilla.search.replica;

import io.flotilla.search.index.IndexView;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.transactions.ListingStamp;
import org.jspecify.annotations.Nullable;

/**
 * An index as of one position in its shard's log.
 *
 * @param slots the requested slots that the shard served at that position
 * @param excluded the other slots of which the index may have documents
 * @param stamp null unless it was requested
 */
public record ShardView(
    IndexView index, SlotSet slots, SlotSet excluded, @Nullable ListingStamp stamp)
    implements AutoCloseable {
  @Override
  public void close() {
    index.close();
  }
}
