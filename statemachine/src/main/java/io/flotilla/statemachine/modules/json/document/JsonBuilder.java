package io.flotilla.statemachine.modules.json.document;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Builds a value from its tokens, and enforces the {@link JsonLimits}. If an object repeats a name,
 * the member has the first position and the last value.
 *
 * <p>The members of all open containers are packed in one buffer, and a header is inserted when a
 * container ends. Members that exceed {@link Packing#MAX_PACKED_BYTES} move to the leaves of a
 * tree.
 */
final class JsonBuilder {
  /** Objects with more members are sorted to find repeated names. */
  private static final int MAX_SCANNED_MEMBERS = 48;

  /** The temporary memory for sorting one name. */
  private static final int SORT_BYTES = 64;

  private static final int MAX_HEADER_BYTES = 16;

  /** A container that has not ended. */
  private static final class Open {
    final @Nullable Open parent;
    final JsonKind kind;
    final int start;

    // The complete members in the buffer, from start to end. A name may follow them.
    int end;
    int count;
    long textLength;

    long nameBytes;
    @Nullable LeafWriter leaves;

    Open(@Nullable Open parent, JsonKind kind, int start) {
      this.parent = parent;
      this.kind = kind;
      this.start = start;
      this.end = start;
    }
  }

  private final JsonBudget budget;
  private byte[] buffer;
  private int size;
  private @Nullable Open open;
  private int depth;
  private long totalTextLength;
  private int mostSortedNames;
  private @Nullable JsonNode root;

  JsonBuilder(int expectedBytes, JsonBudget budget) {
    this.buffer =
        new byte[Math.min(expectedBytes, 2 * Packing.MAX_PACKED_BYTES) + MAX_HEADER_BYTES];
    this.budget = budget;
  }

  /** Returns the value, which must be complete. */
  JsonNode build() {
    return root != null ? root : new PackedNode(Arrays.copyOf(buffer, size), 0);
  }

  void begin(JsonKind kind) {
    if (++depth > JsonLimits.MAX_DEPTH) {
      throw new InvalidJsonException(JsonLimits.TOO_DEEP);
    }
    countText(1);
    open = new Open(open, kind, size);
  }

  /** Adds the name of the next member, as canonical text without quotes. */
  void name(byte[] text, int from, int length) {
    countText(length + 3L);
    Objects.requireNonNull(open).nameBytes += length;
    append(JsonKind.STRING, text, from, length);
  }

  /** Adds a scalar, given its {@linkplain Packing payload}. */
  void scalar(JsonKind kind, byte[] text, int from, int length) {
    int textLength = Packing.scalarTextLength(kind, length);
    countText(textLength + (open == null ? 0L : 1L));
    if (length > Packing.MAX_PACKED_BYTES) {
      addNode(PackedNode.scalar(kind, text, from, length));
    } else {
      append(kind, text, from, length);
      endMember(textLength);
    }
  }

  void scalar(PackedNode node) {
    scalar(node.kind(), node.bytes, node.payloadStart(), node.payloadLength());
  }

  void end() {
    Open ended = Objects.requireNonNull(open);
    open = ended.parent;
    depth--;
    countText((ended.count == 0 && ended.leaves == null ? 1 : 0) + (open == null ? 0 : 1));
    long textLength = Packing.containerTextLength(ended.textLength);
    int membersSize = size - ended.start;
    int packedSize = (int) Packing.containerSize(ended.count, textLength, membersSize);
    if (ended.leaves != null
        || packedSize > Packing.MAX_PACKED_BYTES
        || (ended.kind == JsonKind.OBJECT && mayRepeatName(ended))) {
      MemberTree members = TreeEditor.root(moveToLeaves(ended).flush());
      size = ended.start;
      addNode(ended.kind == JsonKind.ARRAY ? array(members) : object(members, ended.nameBytes));
      return;
    }
    int headerSize = packedSize - membersSize;
    reserve(headerSize);
    System.arraycopy(buffer, ended.start, buffer, ended.start + headerSize, membersSize);
    Packing.putContainerHeader(
        buffer, ended.start, ended.kind, ended.count, textLength, membersSize);
    size += headerSize;
    endMember(textLength);
  }

  /** Members that a repeated name replaces count too, which bounds the memory for any input. */
  private void countText(long length) {
    totalTextLength += length;
    if (totalTextLength > JsonLimits.MAX_TEXT_BYTES) {
      throw InvalidJsonException.tooLarge();
    }
  }

  private void addNode(JsonNode node) {
    Open parent = open;
    if (parent == null) {
      root = node;
    } else if (node instanceof PackedNode packed && node.size() <= Packing.MAX_PACKED_BYTES) {
      append(packed.kind(), packed.bytes, packed.payloadStart(), packed.payloadLength());
      endMember(node.textLength());
    } else {
      PackedNode name = parent.kind == JsonKind.OBJECT ? new PackedNode(buffer, parent.end) : null;
      moveToLeaves(parent).add(new Member(name, node));
      size = parent.start;
    }
  }

  private void endMember(long valueTextLength) {
    Open parent = open;
    if (parent == null) {
      return;
    }
    int nameTextLength =
        parent.kind == JsonKind.OBJECT ? Packing.textLength(buffer, parent.end) + 1 : 0;
    parent.textLength += nameTextLength + valueTextLength + 1;
    parent.count++;
    parent.end = size;
    if (size - parent.start > Packing.MAX_PACKED_BYTES) {
      moveToLeaves(parent);
      size = parent.start;
    }
  }

  private LeafWriter moveToLeaves(Open container) {
    if (container.leaves == null) {
      container.leaves = new LeafWriter(new ArrayList<>());
    }
    MemberTree run =
        new MemberTree.Run(
            buffer, container.start, container.end, container.count, container.textLength);
    boolean named = container.kind == JsonKind.OBJECT;
    for (MemberCursor cursor = new MemberCursor(run, named, 0); cursor.next(); ) {
      container.leaves.add(cursor.member());
    }
    container.end = container.start;
    container.count = 0;
    container.textLength = 0;
    return container.leaves;
  }

  /** False only if all names are distinct. */
  private boolean mayRepeatName(Open object) {
    if (object.count > MAX_SCANNED_MEMBERS) {
      return true;
    }
    long seen = 0; // one bit for each name's hash
    for (int at = object.start; at < object.end; ) {
      int value = Packing.end(buffer, at);
      long bit = 1L << (buffer[at] * 7 + buffer[(at + value) / 2] * 3 + buffer[value - 1]);
      for (int other = object.start; (seen & bit) != 0 && other < at; ) {
        int otherValue = Packing.end(buffer, other);
        if (Arrays.equals(buffer, at, value, buffer, other, otherValue)) {
          return true;
        }
        other = Packing.end(buffer, otherValue);
      }
      seen |= bit;
      at = Packing.end(buffer, value);
    }
    return false;
  }

  private static JsonNode array(MemberTree members) {
    return LargeNode.isNeededFor(members)
        ? new LargeNode(members, null)
        : PackedNode.container(JsonKind.ARRAY, members);
  }

  private JsonNode object(MemberTree members, long nameBytes) {
    budget.work(NameIndex.buildSteps(members, nameBytes));
    if (members.count() > mostSortedNames) {
      budget.memory((long) SORT_BYTES * (members.count() - mostSortedNames));
      mostSortedNames = members.count();
    }
    List<NameIndex.Entry> names = NameIndex.sortedNames(members);
    for (int i = 1; i < names.size(); i++) {
      if (names.get(i).name().compareTo(names.get(i - 1).name()) == 0) {
        return object(withoutRepeats(members, names), nameBytes);
      }
    }
    return LargeNode.isNeededFor(members)
        ? new LargeNode(members, NameIndex.of(names))
        : PackedNode.container(JsonKind.OBJECT, members);
  }

  private static MemberTree withoutRepeats(MemberTree members, List<NameIndex.Entry> names) {
    List<JsonNode> values = new ArrayList<>(members.count());
    for (MemberCursor cursor = new MemberCursor(members, true, 0); cursor.next(); ) {
      values.add(cursor.value());
    }
    boolean[] repeats = new boolean[members.count()];
    NameIndex.Entry first = names.getFirst();
    for (NameIndex.Entry entry : names.subList(1, names.size())) {
      if (entry.name().compareTo(first.name()) == 0) {
        values.set(first.position(), values.get(entry.position()));
        repeats[entry.position()] = true;
      } else {
        first = entry;
      }
    }
    LeafWriter writer = new LeafWriter(new ArrayList<>());
    for (MemberCursor cursor = new MemberCursor(members, true, 0); cursor.next(); ) {
      if (!repeats[cursor.position()]) {
        writer.add(new Member(cursor.name(), values.get(cursor.position())));
      }
    }
    return TreeEditor.root(writer.flush());
  }

  private void append(JsonKind kind, byte[] payload, int from, int length) {
    reserve(MAX_HEADER_BYTES + length);
    size = Packing.putHeader(buffer, size, kind, length);
    System.arraycopy(payload, from, buffer, size, length);
    size += length;
  }

  private void reserve(int bytes) {
    if (buffer.length - size < bytes) {
      buffer = Arrays.copyOf(buffer, Math.max(size + bytes, size + size / 2));
    }
  }
}
