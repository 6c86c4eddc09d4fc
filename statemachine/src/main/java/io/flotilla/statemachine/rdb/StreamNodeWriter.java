package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PackedVisitor;
import io.flotilla.statemachine.datatypes.StreamEntry;
import io.flotilla.statemachine.datatypes.StreamId;

/**
 * Writes stream entries as the nodes that {@link RdbStream} reads. Each entry has its own fields;
 * the nodes have no shared ones.
 */
final class StreamNodeWriter {
  /** Entries per node: Redis's default. */
  private static final int NODE_ENTRIES = 100;

  /** A node ends once its fields and values exceed this size. */
  private static final int NODE_BYTES = 8192;

  private final RdbWriter writer;
  private final ListpackBuilder node = new ListpackBuilder();
  private final ListpackBuilder entries = new ListpackBuilder();
  private final PackedVisitor element = this::addElement;
  private StreamId first = StreamId.MIN;
  private int entryCount;
  private long entryBytes;
  private long nodeCount;

  StreamNodeWriter(RdbWriter writer) {
    this.writer = writer;
    entries.pads = writer.dialect != ListpackDialect.UNPADDED_STREAMS;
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
    entries.add(0);
    entries.add(id.ms() - first.ms());
    entries.add(id.seq() - first.seq());
    entries.add(entry.elements() / 2);
    entry.forEachPacked(element);
    entries.add(entry.elements() + 4L);
  }

  private void addElement(byte[] array, int at, int length) {
    entries.packed(array, at, length);
    entryBytes += PackedElement.unpackedLength(array, at);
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
    node.add(0); // shared fields
    node.add(0);
    node.takeAll(entries);
    node.drainTo(writer);
    writer.spill();
    nodeCount++;
    entryCount = 0;
    entryBytes = 0;
  }
}
