package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.HeapTally;

/**
 * An immutable JSON value.
 *
 * <p>Scalars and containers of up to 4 KiB are {@linkplain Packing packed} in one array. A larger
 * container is a tree of packed members. An update copies only the path to the changed member, so
 * copies and snapshots share the rest, and a command that fails has changed nothing.
 *
 * <p>Invariant: the content alone determines which form a value has, and every number that these
 * methods return. The shape of a tree depends on its history and must not be observable.
 */
public sealed interface JsonNode permits PackedNode, LargeNode {
  /** The kind of value. */
  JsonKind kind();

  /** The number of elements or members; 0 for a scalar. */
  int count();

  /** The length of the packed encoding. */
  long size();

  /** The length of the compact JSON text. */
  long textLength();

  /** The estimated heap size, without the objects that hold a root. */
  long footprint();

  /** Adds the heap that it takes. This is the one number that depends on the shape of a tree. */
  void tallyHeap(HeapTally tally);

  /** Iterates over a container, starting at this position. */
  MemberCursor members(int from);

  /** Returns the position of an object's member, or −1 if there is none of this name. */
  int find(PackedNode name);

  /** The steps of one call of {@link #find} or {@link #child}. */
  int seekSteps();

  /** An equal value that keeps no other value's bytes reachable. */
  JsonNode detached();

  /** The value at this position of a container. */
  default JsonNode child(int position) {
    MemberCursor cursor = members(position);
    cursor.next();
    return cursor.value();
  }

  /** The number of nested containers; 0 for a scalar. Visits all of them. */
  default int height() {
    if (!kind().isContainer()) {
      return 0;
    }
    int height = 0;
    for (MemberCursor cursor = members(0); cursor.next(); ) {
      height = Math.max(height, cursor.value().height());
    }
    return height + 1;
  }
}
