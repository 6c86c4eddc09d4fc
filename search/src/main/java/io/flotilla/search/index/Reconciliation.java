package io.flotilla.search.index;

import io.flotilla.search.document.Fingerprint;
import io.flotilla.statemachine.bytes.SlotSet;
import java.io.Closeable;
import java.io.IOException;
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
  private final DirectoryReader reader;
  private final SlotSet slots;
  private final KeyLookup lookup;
  private final FixedBitSet marked;

  Reconciliation(DirectoryReader reader, KeyLookup lookup, SlotSet slots) {
    this.reader = reader;
    this.slots = slots;
    this.lookup = lookup;
    this.marked = new FixedBitSet(reader.maxDoc());
    reader.incRef();
  }

  /** Exempts a key from the sweep. Returns its indexed fingerprint if that is certainly current. */
  @Nullable Fingerprint mark(BytesRef id) throws IOException {
    KeyLookup.Found found = lookup.find(id);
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
          (id, doc) -> {
            if (!marked.get(doc)) {
              delete.accept(BytesRef.deepCopyOf(id));
            }
          });
    }
  }

  @Override
  public void close() throws IOException {
    reader.decRef();
  }
}
