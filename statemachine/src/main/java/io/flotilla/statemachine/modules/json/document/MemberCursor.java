package io.flotilla.statemachine.modules.json.document;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Iterates over the members of a container. Call {@link #next} before reading the first. */
public final class MemberCursor {
  private final MemberTree tree;
  private final boolean named;
  private int position;
  private int leafEnd;

  // The current member is either single, or in a run between nameAt and nextAt.
  private @Nullable Member single;
  private byte[] bytes = MemberTree.EMPTY.bytes();
  private int nameAt;
  private int valueAt;
  private int nextAt;

  MemberCursor(MemberTree tree, boolean named, int from) {
    this.tree = tree;
    this.named = named;
    this.position = from - 1;
    this.leafEnd = from;
  }

  /** Advances, and returns whether there is another member. */
  public boolean next() {
    if (++position >= leafEnd) {
      if (position >= tree.count()) {
        return false;
      }
      seek();
    }
    if (single == null) {
      step();
    }
    return true;
  }

  /** The position of the current member. */
  public int position() {
    return position;
  }

  /** The name of an object's current member. */
  public PackedNode name() {
    return single == null ? new PackedNode(bytes, nameAt) : Objects.requireNonNull(single.name());
  }

  /** The value of the current member. */
  public JsonNode value() {
    return single == null ? new PackedNode(bytes, valueAt) : single.value();
  }

  Member member() {
    return new Member(named ? name() : null, value());
  }

  /** Appends the current member to a writer. */
  void copyTo(LeafWriter writer) {
    if (single != null) {
      writer.add(single);
    } else {
      int nameText = named ? Packing.textLength(bytes, nameAt) + 1 : 0;
      writer.addPacked(bytes, nameAt, nextAt, nameText + Packing.textLength(bytes, valueAt) + 1);
    }
  }

  private void step() {
    nameAt = nextAt;
    valueAt = named ? Packing.end(bytes, nameAt) : nameAt;
    nextAt = Packing.end(bytes, valueAt);
  }

  private void seek() {
    MemberTree node = tree;
    int skip = position;
    while (node instanceof MemberTree.Branch branch) {
      int child = 0;
      while (skip >= branch.children().get(child).count()) {
        skip -= branch.children().get(child++).count();
      }
      node = branch.children().get(child);
    }
    leafEnd = position - skip + node.count();
    single = node instanceof MemberTree.Single leaf ? leaf.member() : null;
    if (node instanceof MemberTree.Run run) {
      bytes = run.bytes();
      nextAt = run.from();
      for (int i = 0; i < skip; i++) {
        step();
      }
    }
  }
}
