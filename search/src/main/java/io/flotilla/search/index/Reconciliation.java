package io.flotilla.search.index;

import io.flotilla.search.document.Fingerprint;
import io.flotilla.statemachine.bytes.SlotSet;
import java.io.Closeable;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.util.BytesRef;
import org.apache.lucene.util.FixedBitSet;
import org.apache.lucene.util.IOConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the documents whose keys no longer exist, by mark and sweep. It retains the reader from its
 * start, so that one bit per document suffices.
 */
final class Reconciliation implements Closeable {
  /** Further keys of a slot are looked up one by one. */
  private static final int MAX_PREFETCHED = 1024;

  private final DirectoryReader reader;
  private final SlotSet slots;
  private final KeyLookup lookup;
  private final FixedBitSet marked;
  private final Map<BytesRef, KeyLookup.Found> prefetched = new HashMap<>();
  private int prefetchedSlot = -1;

  Reconciliation(DirectoryReader reader, KeyLookup lookup, SlotSet slots) {
    this.reader = reader;
    this.slots = slots;
    this.lookup = lookup;
    this.marked = new FixedBitSet(reader.maxDoc());
    reader.incRef();
  }

  /** Reads the IDs of the next slot in order, which is cheaper than looking for each. */
  void prefetch(int slot) throws IOException {
    if (slot > prefetchedSlot) {
      prefetchedSlot = slot;
      prefetched.clear();
      lookup.forEach(
          slot,
          slot,
          (id, found) -> {
            prefetched.put(id, found);
            return prefetched.size() < MAX_PREFETCHED;
          });
    }
  }

  /** Exempts a key from the sweep. Returns its indexed fingerprint if that is certainly current. */
  @Nullable Fingerprint mark(BytesRef id) throws IOException {
    KeyLookup.Found found = prefetched.get(id);
    if (found == null) {
      found = lookup.find(id);
    }
    return found == null || marked.getAndSet(found.doc()) ? null : found.fingerprint();
  }

  /** Visits the IDs of the unmarked documents in the slots. */
  void sweep(IOConsumer<BytesRef> delete) throws IOException {
    if (marked.cardinality() == reader.numDocs()) {
      return;
    }
    for (Map.Entry<Integer, Integer> range : slots.ranges(Map::entry)) {
      lookup.forEach(
          range.getKey(),
          range.getValue(),
          (id, found) -> {
            if (!marked.get(found.doc())) {
              delete.accept(id);
            }
            return true;
          });
    }
  }

  @Override
  public void close() throws IOException {
    reader.decRef();
  }
}
