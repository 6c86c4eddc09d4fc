package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.RegionPadding;
import java.util.List;

/**
 * The members of a container in order, as an immutable B-tree that is indexed by position. All
 * leaves have the same depth. {@link TreeEditor} derives new trees.
 */
sealed interface MemberTree {
  /** No members. */
  Run EMPTY = new Run(new byte[0], 0, 0, 0, 0);

  int count();

  /** The packed size of the members. */
  long size();

  /** The length of the members' text, with one comma after each. */
  long textLength();

  /** The part of the heap size that the content determines, so without runs and branches. */
  long footprint();

  /** See {@link JsonNode#tallyHeap}. */
  void tallyHeap(HeapTally tally);

  /** A leaf of packed members, from one offset of an array to another. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Run(byte[] bytes, int from, int to, int count, long textLength) implements MemberTree {
    private static final int OBJECT_BYTES = 32;

    @Override
    public long size() {
      return (long) to - from;
    }

    @Override
    public long footprint() {
      return size();
    }

    @Override
    public void tallyHeap(HeapTally tally) {
      tally.add(OBJECT_BYTES);
      tally.addArray(bytes.length);
    }
  }

  /** A leaf of one member of more than {@link Packing#MAX_PACKED_BYTES}, which is never copied. */
  record Single(Member member) implements MemberTree {
    private static final int OVERHEAD_BYTES = 112;

    /** This object and its member. */
    private static final int OBJECT_BYTES = 32;

    @Override
    public int count() {
      return 1;
    }

    @Override
    public long size() {
      return member.size();
    }

    @Override
    public long textLength() {
      return member.textLength();
    }

    @Override
    public long footprint() {
      PackedNode name = member.name();
      return OVERHEAD_BYTES + (name == null ? 0 : name.size()) + member.value().footprint();
    }

    @Override
    public void tallyHeap(HeapTally tally) {
      tally.add(OBJECT_BYTES);
      PackedNode name = member.name();
      if (name != null) {
        name.tallyHeap(tally);
      }
      member.value().tallyHeap(tally);
    }
  }

  /** An inner node, with the totals of its children, none of which is empty. */
  record Branch(
      List<MemberTree> children,
      int count,
      long size,
      long textLength,
      long footprint,
      long heapBytes,
      RegionPadding padding)
      implements MemberTree {
    /** This object and its list. */
    private static final int OBJECT_BYTES = 72;

    static Branch of(List<MemberTree> children) {
      int count = 0;
      long size = 0;
      long textLength = 0;
      long footprint = 0;
      HeapTally heap = new HeapTally();
      heap.add(OBJECT_BYTES);
      heap.addArray((long) HeapTally.REFERENCE_BYTES * children.size());
      for (MemberTree child : children) {
        count += child.count();
        size += child.size();
        textLength += child.textLength();
        footprint += child.footprint();
        child.tallyHeap(heap);
      }
      return new Branch(
          List.copyOf(children), count, size, textLength, footprint, heap.bytes(), heap.padding());
    }

    @Override
    public void tallyHeap(HeapTally tally) {
      tally.add(heapBytes, padding);
    }
  }
}
