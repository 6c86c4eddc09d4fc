package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.command.Meter;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Derives a new object from an existing one. As in Redis, a new member is appended, and removing a
 * member moves the last one into its position.
 */
public final class ObjectEditor {
  /** Recording a change. */
  private static final int CHANGE_STEPS = 30;

  /** The comparisons of one search by name, in the largest object. */
  private static final int MAX_COMPARISONS = 32;

  private final JsonNode object;
  private final JsonBudget budget;
  private int count;

  /** The members that differ from the original's, by position. */
  private final TreeMap<Integer, Member> changed = new TreeMap<>();

  /** The positions that differ from the original's, by name; −1 for a removed member. */
  private final TreeMap<PackedNode, Integer> moved = new TreeMap<>(PackedNode::compareTo);

  /** Starts with this object. */
  public ObjectEditor(JsonNode object, JsonBudget budget) {
    this.object = object;
    this.budget = budget;
    this.count = object.count();
  }

  /** The steps for finding this name in an object. */
  public static long findSteps(JsonNode object, PackedNode name) {
    return object.seekSteps() + name.size() * MAX_COMPARISONS / Meter.BYTES_PER_STEP;
  }

  /** Returns the position of the member with this name, or −1. */
  public int find(PackedNode name) {
    budget.work(findSteps(object, name));
    Integer position = moved.get(name);
    return position == null ? object.find(name) : position;
  }

  /** The value at this position. */
  public JsonNode value(int position) {
    return member(position).value();
  }

  /** Replaces the value at this position. */
  public void set(int position, JsonNode value) {
    put(position, new Member(member(position).name(), value));
  }

  /** Appends a member whose name the object does not have. */
  public void add(PackedNode name, JsonNode value) {
    move(name, count);
    put(count++, new Member(name, value));
  }

  /** Removes the member at this position. */
  public void remove(int position) {
    move(Objects.requireNonNull(member(position).name()), -1);
    if (position != --count) {
      Member last = member(count);
      move(Objects.requireNonNull(last.name()), position);
      put(position, last);
    }
    changed.remove(count);
  }

  /** Returns the new object, or the original if there were no changes. */
  public JsonNode build() {
    if (changed.isEmpty() && moved.isEmpty()) {
      return object;
    }
    int kept = Math.min(count, object.count());
    List<TreeEditor.Splice> splices = new ArrayList<>();
    changed
        .headMap(kept)
        .forEach((at, member) -> splices.add(new TreeEditor.Splice(at, at + 1, List.of(member))));
    if (count != object.count()) {
      splices.add(
          new TreeEditor.Splice(kept, object.count(), List.copyOf(changed.tailMap(kept).values())));
    }
    EditCosts.reserveRewrite(object, splices.size() + moved.size(), budget);
    MemberTree members = TreeEditor.apply(LargeNode.membersOf(object), true, splices);
    return LargeNode.isNeededFor(members)
        ? new LargeNode(members, index(members))
        : PackedNode.container(JsonKind.OBJECT, members);
  }

  private MemberTree index(MemberTree members) {
    if (object instanceof LargeNode large && large.index != null) {
      List<NameIndex.Entry> changes = new ArrayList<>(moved.size());
      moved.forEach((name, position) -> changes.add(new NameIndex.Entry(name, position)));
      return NameIndex.update(large.index, changes);
    }
    budget.work(NameIndex.buildSteps(members, object.size()));
    return NameIndex.of(NameIndex.sortedNames(members));
  }

  private Member member(int position) {
    budget.work(object.seekSteps());
    Member member = changed.get(position);
    if (member != null) {
      return member;
    }
    MemberCursor cursor = object.members(position);
    cursor.next();
    return cursor.member();
  }

  private void put(int position, Member member) {
    budget.work(CHANGE_STEPS + EditCosts.insertSteps(member.size()));
    changed.put(position, member);
  }

  private void move(PackedNode name, int position) {
    budget.work(CHANGE_STEPS + findSteps(object, name));
    moved.put(name, position);
  }
}
