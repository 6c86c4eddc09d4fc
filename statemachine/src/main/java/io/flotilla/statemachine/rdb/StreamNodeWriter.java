package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PackedElements;
import io.flotilla.statemachine.datatypes.PackedVisitor;
import io.flotilla.statemachine.datatypes.StreamEntry;
import io.flotilla.statemachine.datatypes.StreamId;
import java.util.Arrays;

/** Writes stream entries as the nodes that {@link RdbStream} reads. */
final class StreamNodeWriter {
  /** Entries per node: Redis's default. */
  private static final int NODE_ENTRIES = 100;

  /** A node ends once its fields and values exceed this size. */
  private static final int NODE_BYTES = 8192;

  private final RdbWriter writer;
  private final ListpackBuilder node = new ListpackBuilder();
  private final ListpackBuilder entries = new ListpackBuilder();
  private final boolean sharesFields;

  /** The fields and values of the entry that is being added. */
  private final PackedElements current = new PackedElements(128);

  private final PackedVisitor toCurrent = current::add;

  /** The node's shared fields. */
  private final PackedElements fields = new PackedElements(128);

  private StreamId first = StreamId.MIN;
  private int entryCount;
  private long entryBytes;
  private long nodeCount;

  /**
   * Creates a writer.
   *
   * @param sharesFields whether a node stores the fields of its first entry once, for all entries
   *     that have them. DUMP must not, because a script can store its reply.
   */
  StreamNodeWriter(RdbWriter writer, boolean sharesFields) {
    this.writer = writer;
    this.sharesFields = sharesFields;
  }

  /** Adds an entry, whose ID must be greater than those before it. */
  void add(StreamEntry entry) {
    if (entryCount == NODE_ENTRIES || entryBytes > NODE_BYTES) {
      endNode();
    }
    StreamId id = entry.id();
    if (entryCount++ == 0) {
      first = id;
    }
    boolean same = sharesFields && hasSharedFields(entry);
    entries.add(same ? RdbStream.SAME_FIELDS : 0);
    entries.add(id.ms() - first.ms());
    entries.add(id.seq() - first.seq());
    if (same) {
      for (int at = 0; at < current.end(); ) {
        int value = current.next(at);
        at = current.next(value);
        addElement(current.array(), value, at - value);
      }
      entries.add(entry.elements() / 2 + 3L);
    } else {
      entries.add(entry.elements() / 2);
      entry.forEachPacked(this::addElement);
      entries.add(entry.elements() + 4L);
    }
  }

  /** Loads {@link #current} and compares its fields with those of the node's first entry. */
  private boolean hasSharedFields(StreamEntry entry) {
    current.clear();
    entry.forEachPacked(toCurrent);
    if (entryCount > 1 && current.count() != 2 * fields.count()) {
      return false;
    }
    int shared = 0;
    for (int at = 0; at < current.end(); ) {
      int value = current.next(at);
      if (entryCount == 1) {
        fields.add(current.array(), at, value - at);
      }
      int sharedEnd = fields.next(shared);
      if (!Arrays.equals(current.array(), at, value, fields.array(), shared, sharedEnd)) {
        return false;
      }
      shared = sharedEnd;
      at = current.next(value);
    }
    return true;
  }

  private void addElement(byte[] array, int at, int length) {
    entries.packed(array, at, length);
    entryBytes += PackedElement.unpackedLength(array, at);
  }

  /** The size of the entries that are not written yet. */
  int pendingBytes() {
    return entries.bytes() + fields.end();
  }

  /** Writes the last node and returns the number of nodes. */
  long finish() {
    if (entryCount > 0) {
      endNode();
    }
    return nodeCount;
  }

  private void endNode() {
    writer.length(2 * Long.BYTES);
    writer.rawId(first);
    node.add(entryCount);
    node.add(0); // deleted entries
    node.add(fields.count());
    for (int at = 0; at < fields.end(); at = fields.next(at)) {
      node.packed(fields.array(), at, fields.next(at) - at);
    }
    fields.clear();
    node.add(0);
    node.takeAll(entries);
    node.drainTo(writer);
    writer.spill();
    nodeCount++;
    entryCount = 0;
    entryBytes = 0;
  }
}
