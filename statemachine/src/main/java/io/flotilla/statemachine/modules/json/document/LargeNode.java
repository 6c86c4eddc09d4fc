package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.HeapTally;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A container of more than {@link Packing#MAX_PACKED_BYTES}. */
final class LargeNode implements JsonNode {
  /** A descent through the tree and a scan of one leaf. */
  private static final int SEEK_STEPS = 200;

  private static final int OVERHEAD_BYTES = 64;
  private static final int OBJECT_BYTES = 16;

  final MemberTree members;

  /** An object's {@link NameIndex}; null for an array. */
  final @Nullable MemberTree index;

  LargeNode(MemberTree members, @Nullable MemberTree index) {
    this.members = members;
    this.index = index;
  }

  /** Whether a container of these members is too large to be packed. */
  static boolean isNeededFor(MemberTree members) {
    return sizeOf(members) > Packing.MAX_PACKED_BYTES;
  }

  /** The members of any container. */
  static MemberTree membersOf(JsonNode container) {
    return switch (container) {
      case PackedNode packed -> packed.asRun();
      case LargeNode large -> large.members;
    };
  }

  private static long sizeOf(MemberTree members) {
    return Packing.containerSize(
        members.count(), Packing.containerTextLength(members.textLength()), members.size());
  }

  @Override
  public JsonKind kind() {
    return index == null ? JsonKind.ARRAY : JsonKind.OBJECT;
  }

  @Override
  public int count() {
    return members.count();
  }

  @Override
  public long size() {
    return sizeOf(members);
  }

  @Override
  public long textLength() {
    return Packing.containerTextLength(members.textLength());
  }

  @Override
  public long footprint() {
    return OVERHEAD_BYTES + members.footprint() + (index == null ? 0 : index.footprint());
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    members.tallyHeap(tally);
    if (index != null) {
      index.tallyHeap(tally);
    }
  }

  @Override
  public MemberCursor members(int from) {
    return new MemberCursor(members, index != null, from);
  }

  @Override
  public int find(PackedNode name) {
    return NameIndex.find(Objects.requireNonNull(index), name);
  }

  @Override
  public int seekSteps() {
    return SEEK_STEPS;
  }

  @Override
  public JsonNode detached() {
    return this;
  }
}
