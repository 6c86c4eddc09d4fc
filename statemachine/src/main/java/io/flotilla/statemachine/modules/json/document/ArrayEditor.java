package io.flotilla.statemachine.modules.json.document;

import java.util.ArrayList;
import java.util.List;

/** Derives a new array from an existing one. Changes must be made in the order of position. */
public final class ArrayEditor {
  private final JsonNode array;
  private final JsonBudget budget;
  private final List<TreeEditor.Splice> splices = new ArrayList<>();

  /** Starts with this array. */
  public ArrayEditor(JsonNode array, JsonBudget budget) {
    this.array = array;
    this.budget = budget;
  }

  /** Replaces the elements from one position of the original up to another, which it excludes. */
  public ArrayEditor splice(int from, int to, List<JsonNode> values) {
    List<Member> members = new ArrayList<>(values.size());
    for (JsonNode value : values) {
      budget.work(EditCosts.insertSteps(value.size()));
      members.add(new Member(null, value));
    }
    splices.add(new TreeEditor.Splice(from, to, members));
    return this;
  }

  /** Returns the new array, or the original if there were no changes. */
  public JsonNode build() {
    if (splices.isEmpty()) {
      return array;
    }
    EditCosts.reserveRewrite(array, splices.size(), budget);
    MemberTree members = TreeEditor.apply(LargeNode.membersOf(array), false, splices);
    return LargeNode.isNeededFor(members)
        ? new LargeNode(members, null)
        : PackedNode.container(JsonKind.ARRAY, members);
  }
}
