package io.flotilla.statemachine.modules.json.document;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Applies splices to a {@link MemberTree} in one pass. It rewrites the leaves that they touch and
 * the branches above those, and shares everything else. Adjacent siblings that fit in one node are
 * merged, so nodes stay about half full or better.
 */
final class TreeEditor {
  private static final int MAX_CHILDREN = 32;

  /** Replaces the members from one position up to another, which it excludes. */
  record Splice(int from, int to, List<Member> members) {}

  private final List<Splice> splices;
  private final boolean named;
  private int next;
  private int removedUntil;

  private TreeEditor(List<Splice> splices, boolean named) {
    this.splices = splices;
    this.named = named;
  }

  /** Applies ordered splices that do not overlap. All positions refer to the old tree. */
  static MemberTree apply(MemberTree tree, boolean named, List<Splice> splices) {
    List<MemberTree> nodes = new ArrayList<>();
    new TreeEditor(splices, named).visit(tree, 0, true, nodes);
    return root(nodes);
  }

  /** Builds a tree from nodes of equal height. */
  static MemberTree root(List<MemberTree> nodes) {
    List<MemberTree> level = nodes;
    while (level.size() > 1) {
      List<MemberTree> parents = new ArrayList<>();
      group(level, parents);
      level = parents;
    }
    MemberTree root = level.isEmpty() ? MemberTree.EMPTY : level.getFirst();
    while (root instanceof MemberTree.Branch branch && branch.children().size() == 1) {
      root = branch.children().getFirst();
    }
    return root;
  }

  private void visit(MemberTree node, int start, boolean isLast, List<MemberTree> out) {
    int end = start + node.count();
    boolean hasSplice = next < splices.size() && (isLast || splices.get(next).from() < end);
    if (!hasSplice && removedUntil >= end) {
      return;
    }
    if (!hasSplice && removedUntil <= start) {
      out.add(node);
    } else if (node instanceof MemberTree.Branch branch) {
      List<MemberTree> children = new ArrayList<>(MAX_CHILDREN + 1);
      int childStart = start;
      for (MemberTree child : branch.children()) {
        int childEnd = childStart + child.count();
        visit(child, childStart, isLast && childEnd == end, children);
        childStart = childEnd;
      }
      group(merged(children), out);
    } else {
      rewriteLeaf(node, start, isLast, out);
    }
  }

  private void rewriteLeaf(MemberTree leaf, int start, boolean isLast, List<MemberTree> out) {
    LeafWriter writer = new LeafWriter(out);
    for (MemberCursor cursor = new MemberCursor(leaf, named, 0); cursor.next(); ) {
      int position = start + cursor.position();
      insertAt(position, writer);
      if (position >= removedUntil) {
        cursor.copyTo(writer);
      }
    }
    if (isLast) {
      insertAt(start + leaf.count(), writer);
    }
    writer.flush();
  }

  private void insertAt(int position, LeafWriter writer) {
    while (next < splices.size() && splices.get(next).from() == position) {
      Splice splice = splices.get(next++);
      splice.members().forEach(writer::add);
      removedUntil = splice.to();
    }
  }

  private static void group(List<MemberTree> children, List<MemberTree> out) {
    for (int i = 0; i < children.size(); i += MAX_CHILDREN) {
      out.add(
          MemberTree.Branch.of(children.subList(i, Math.min(children.size(), i + MAX_CHILDREN))));
    }
  }

  private static List<MemberTree> merged(List<MemberTree> siblings) {
    List<MemberTree> out = new ArrayList<>(siblings.size());
    for (MemberTree sibling : siblings) {
      MemberTree both = out.isEmpty() ? null : joined(out.getLast(), sibling);
      if (both == null) {
        out.add(sibling);
      } else {
        out.set(out.size() - 1, both);
      }
    }
    return out;
  }

  /** Returns one node with the members of both, or null if they do not fit in one. */
  private static @Nullable MemberTree joined(MemberTree first, MemberTree second) {
    if (first instanceof MemberTree.Run a
        && second instanceof MemberTree.Run b
        && a.size() + b.size() <= LeafWriter.RUN_BYTES) {
      byte[] bytes = new byte[(int) (a.size() + b.size())];
      System.arraycopy(a.bytes(), a.from(), bytes, 0, (int) a.size());
      System.arraycopy(b.bytes(), b.from(), bytes, (int) a.size(), (int) b.size());
      return new MemberTree.Run(
          bytes, 0, bytes.length, a.count() + b.count(), a.textLength() + b.textLength());
    }
    if (first instanceof MemberTree.Branch a
        && second instanceof MemberTree.Branch b
        && a.children().size() + b.children().size() <= MAX_CHILDREN) {
      List<MemberTree> children = new ArrayList<>(a.children());
      children.addAll(b.children());
      return MemberTree.Branch.of(merged(children));
    }
    return null;
  }
}
