package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.command.Meter;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * The index of a large object: a second {@link MemberTree} that is sorted by name, and whose values
 * are positions. Unlike a hash table, it needs no key and has no worst case.
 */
final class NameIndex {
  /** A name and its position, which is −1 for a removed member. */
  record Entry(PackedNode name, int position) {}

  private NameIndex() {}

  /** The names of these members in order. Equal names are ordered by position. */
  static List<Entry> sortedNames(MemberTree members) {
    List<Entry> entries = new ArrayList<>(members.count());
    for (MemberCursor cursor = new MemberCursor(members, true, 0); cursor.next(); ) {
      entries.add(new Entry(cursor.name(), cursor.position()));
    }
    entries.sort((a, b) -> a.name().compareTo(b.name()));
    return entries;
  }

  /** The steps of {@link #sortedNames} and {@link #of}. */
  static long buildSteps(MemberTree members, long nameBytes) {
    int rounds = Integer.SIZE - Integer.numberOfLeadingZeros(members.count());
    return rounds * (4L * members.count() + nameBytes / Meter.BYTES_PER_STEP);
  }

  /** Builds an index from sorted, distinct names. */
  static MemberTree of(List<Entry> entries) {
    LeafWriter writer = new LeafWriter(new ArrayList<>());
    entries.forEach(entry -> writer.add(member(entry)));
    return TreeEditor.root(writer.flush());
  }

  /** Returns the position of the member with this name, or −1. */
  static int find(MemberTree index, PackedNode name) {
    MemberCursor cursor = ceiling(index, name);
    if (cursor.position() == index.count() || cursor.name().compareTo(name) != 0) {
      return -1;
    }
    PackedNode position = (PackedNode) cursor.value();
    return ByteBuffer.wrap(position.bytes).getInt(position.payloadStart());
  }

  /** Adds, moves and removes entries, which must be sorted and distinct. */
  static MemberTree update(MemberTree index, List<Entry> changes) {
    List<TreeEditor.Splice> splices = new ArrayList<>(changes.size());
    for (Entry change : changes) {
      MemberCursor cursor = ceiling(index, change.name());
      int at = cursor.position();
      boolean exists = at < index.count() && cursor.name().compareTo(change.name()) == 0;
      splices.add(
          new TreeEditor.Splice(
              at,
              exists ? at + 1 : at,
              change.position() < 0 ? List.of() : List.of(member(change))));
    }
    return TreeEditor.apply(index, true, splices);
  }

  private static Member member(Entry entry) {
    byte[] position = ByteBuffer.allocate(Integer.BYTES).putInt(entry.position()).array();
    return new Member(
        entry.name(), PackedNode.scalar(JsonKind.INTEGER, position, 0, position.length));
  }

  /** Returns a cursor at the first name that is not less than this one, or past the end. */
  private static MemberCursor ceiling(MemberTree index, PackedNode name) {
    MemberTree node = index;
    int start = 0;
    while (node instanceof MemberTree.Branch branch) {
      int low = 0;
      int high = branch.children().size() - 1;
      while (low < high) {
        int middle = (low + high + 1) >>> 1;
        if (firstName(branch.children().get(middle)).compareTo(name) <= 0) {
          low = middle;
        } else {
          high = middle - 1;
        }
      }
      for (int i = 0; i < low; i++) {
        start += branch.children().get(i).count();
      }
      node = branch.children().get(low);
    }
    MemberCursor cursor = new MemberCursor(index, true, start);
    boolean more = cursor.next();
    while (more && cursor.name().compareTo(name) < 0) {
      more = cursor.next();
    }
    return cursor;
  }

  private static PackedNode firstName(MemberTree node) {
    return switch (node) {
      case MemberTree.Branch branch -> firstName(branch.children().getFirst());
      case MemberTree.Run run -> new PackedNode(run.bytes(), run.from());
      case MemberTree.Single single -> Objects.requireNonNull(single.member().name());
    };
  }
}
