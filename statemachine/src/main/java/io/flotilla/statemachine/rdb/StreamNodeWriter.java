package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PackedVisitor;
import io.flotilla.statemachine.datatypes.StreamEntry;
import io.flotilla.statemachine.datatypes.StreamId;

/**
 * Writes stream entries as the nodes that {@link RdbStream} reads. In a DUMP payload, each entry
 * has its own fields. In a file, each block becomes a node, and keeps its shared fields.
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
  private final ListpackBuilder sharedFields = new ListpackBuilder();
  private final PackedVisitor sharingElement = this::addSharingElement;
  private int sharedPairs;
  private boolean isValue;
  private StreamId first = StreamId.MIN;
  private int entryCount;
  private long entryBytes;
  private long nodeCount;

  StreamNodeWriter(RdbWriter writer) {
    this.writer = writer;
    entries.pads = writer.dialect != ListpackDialect.UNPADDED_STREAMS;
    sharedFields.pads = entries.pads;
  }

  /** Adds an entry, whose ID must be greater than those before it. */
  void add(StreamEntry entry) {
    if (writer.keepsStreamBlocks
        ? entry.startsBlock() && entryCount > 0
        : entryCount == NODE_ENTRIES || entryBytes > NODE_BYTES) {
      endNode();
    }
    StreamId id = entry.id();
    if (entryCount++ == 0) {
      first = id;
      sharedPairs = writer.keepsStreamBlocks && entry.hasBlockFields() ? entry.elements() / 2 : 0;
    }
    boolean shares = sharedPairs > 0 && entry.hasBlockFields();
    entries.add(shares ? RdbStream.SAME_FIELDS : 0);
    entries.add(id.ms() - first.ms());
    entries.add(id.seq() - first.seq());
    if (shares) {
      entry.forEachPacked(sharingElement);
      entries.add(sharedPairs + 3L);
    } else {
      entries.add(entry.elements() / 2);
      entry.forEachPacked(element);
      entries.add(entry.elements() + 4L);
    }
  }

  private void addSharingElement(byte[] array, int at, int length) {
    if (isValue) {
      entries.packed(array, at, length);
    } else if (entryCount == 1) {
      sharedFields.packed(array, at, length);
    }
    isValue = !isValue;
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
    node.add(sharedPairs);
    node.takeAll(sharedFields);
    node.add(0);
    node.takeAll(entries);
    node.drainTo(writer);
    writer.spill();
    nodeCount++;
    entryCount = 0;
    entryBytes = 0;
  }
}
