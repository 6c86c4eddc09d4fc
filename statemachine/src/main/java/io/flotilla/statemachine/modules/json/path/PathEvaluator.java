package io.flotilla.statemachine.modules.json.path;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonComparison;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.MemberCursor;
import io.flotilla.statemachine.modules.json.document.ObjectEditor;
import io.flotilla.statemachine.modules.json.document.PackedNode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates a path, reserving work for each value that it visits and memory for each match.
 *
 * <p>Only filters recurse, and the parser limits their nesting. Segments and descendants are
 * visited in loops, so the stack depth does not multiply the depths of the path and the document.
 */
final class PathEvaluator {
  private static final int VISIT_STEPS = 4;

  /** A match, the view of its value, and its slot in a list. */
  private static final int MATCH_BYTES = 56;

  private final Match root;
  private final JsonBudget budget;

  // The matches of a filter's queries are garbage after its test, so only the peak is reserved.
  private long liveMatches;
  private long reservedMatches;

  // The last pattern that came from the document.
  private JsonNode pattern = PackedNode.NULL;
  private @Nullable BoundedRegex regex;

  PathEvaluator(Match root, JsonBudget budget) {
    this.root = root;
    this.budget = budget;
  }

  List<Match> select(List<Segment> segments, Match start) {
    List<Match> matches = List.of(start);
    for (int i = 0; i < segments.size() && !matches.isEmpty(); i++) {
      Segment segment = segments.get(i);
      List<Match> next = new ArrayList<>();
      for (Match match : matches) {
        select(segment.selectors(), match, next);
        if (segment.descends() && match.node().kind().isContainer()) {
          selectInDescendants(segment.selectors(), match, next);
        }
      }
      matches = next;
    }
    return matches;
  }

  private record Level(Match container, MemberCursor cursor) {}

  private void selectInDescendants(List<Selector> selectors, Match start, List<Match> out) {
    List<Level> levels = new ArrayList<>();
    levels.add(new Level(start, start.node().members(0)));
    while (!levels.isEmpty()) {
      budget.work(VISIT_STEPS);
      Level level = levels.getLast();
      if (!level.cursor().next()) {
        levels.removeLast();
      } else if (level.cursor().value().count() > 0) {
        Match child = current(level.container(), level.cursor());
        int before = out.size();
        select(selectors, child, out);
        if (out.size() > before) {
          retain();
        }
        levels.add(new Level(child, child.node().members(0)));
      }
    }
  }

  private void select(List<Selector> selectors, Match parent, List<Match> out) {
    JsonNode node = parent.node();
    budget.work(VISIT_STEPS);
    if (node.count() == 0) {
      return;
    }
    boolean isArray = node.kind() == JsonKind.ARRAY;
    for (Selector selector : selectors) {
      budget.work(VISIT_STEPS);
      switch (selector) {
        case Selector.Name name when !isArray -> {
          budget.work(ObjectEditor.findSteps(node, name.name()));
          addChild(parent, node.find(name.name()), out);
        }
        // Unlike RFC 9535, Redis clamps an index before the start.
        case Selector.Index(long index) when isArray ->
            addChild(parent, index < 0 ? Math.max(0, index + node.count()) : index, out);
        case Selector.Slice slice when isArray -> addSlice(parent, slice, out);
        case Selector.Wildcard wildcard -> addMembers(parent, null, out);
        case Selector.Filter filter -> addMembers(parent, filter.condition(), out);
        default -> {} // it does not apply to this kind of container
      }
    }
  }

  private void addChild(Match parent, long position, List<Match> out) {
    if (position >= 0 && position < parent.node().count()) {
      budget.work(parent.node().seekSteps());
      add(new Match(parent.node().child((int) position), parent, (int) position), out);
    }
  }

  private void addMembers(Match parent, @Nullable Condition condition, List<Match> out) {
    for (MemberCursor cursor = parent.node().members(0); cursor.next(); ) {
      Match member = current(parent, cursor);
      long liveBefore = liveMatches;
      boolean selected = condition == null || holds(condition, member);
      liveMatches = liveBefore;
      if (selected) {
        add(member, out);
      }
    }
  }

  private void addSlice(Match parent, Selector.Slice slice, List<Match> out) {
    int length = parent.node().count();
    long stride = Math.abs(slice.step());
    // The lowest and the highest position in the range.
    long low;
    long high;
    if (slice.step() > 0) {
      low = Math.max(0, bound(slice.start(), 0, length));
      high = Math.min(length, bound(slice.end(), length, length)) - 1;
    } else {
      low = Math.max(-1, bound(slice.end(), -1, length)) + 1;
      high = Math.min(length - 1L, bound(slice.start(), length, length));
    }
    if (stride == 0 || low > high) {
      return;
    }
    low += slice.step() < 0 ? (high - low) % stride : 0;
    budget.work(parent.node().seekSteps() + high - low);
    int before = out.size();
    MemberCursor cursor = parent.node().members((int) low);
    while (cursor.next() && cursor.position() <= high) {
      if ((cursor.position() - low) % stride == 0) {
        add(current(parent, cursor), out);
      }
    }
    if (slice.step() < 0) {
      Collections.reverse(out.subList(before, out.size()));
    }
  }

  private static long bound(@Nullable Long index, long absent, int length) {
    return index == null ? absent : index < 0 ? index + length : index;
  }

  private static Match current(Match parent, MemberCursor cursor) {
    return new Match(cursor.value(), parent, cursor.position());
  }

  private void add(Match match, List<Match> out) {
    budget.work(Meter.ELEMENT_STEPS);
    retain();
    out.add(match);
  }

  private void retain() {
    if (++liveMatches > reservedMatches) {
      budget.memory(MATCH_BYTES);
      reservedMatches++;
    }
  }

  // ---------------------------------------------------------------- filters

  private boolean holds(Condition condition, Match current) {
    budget.work(VISIT_STEPS);
    return switch (condition) {
      case Condition.Any any -> anyIs(true, any.alternatives(), current);
      case Condition.All all -> !anyIs(false, all.requirements(), current);
      case Condition.Not not -> !holds(not.negated(), current);
      case Condition.Exists exists -> !evaluate(exists.query(), current).isEmpty();
      case Condition.Contains contains -> {
        JsonNode text = value(contains.text(), current);
        yield text != null && contains.regex().isFoundIn(text, budget);
      }
      case Condition.Comparison comparison ->
          compare(
              value(comparison.left(), current),
              comparison.operator(),
              value(comparison.right(), current));
    };
  }

  private boolean anyIs(boolean result, List<Condition> conditions, Match current) {
    for (Condition condition : conditions) {
      if (holds(condition, current) == result) {
        return true;
      }
    }
    return false;
  }

  private List<Match> evaluate(Condition.Query query, Match current) {
    return select(query.segments(), query.fromRoot() ? root : current);
  }

  private @Nullable JsonNode value(Condition.Operand operand, Match current) {
    return switch (operand) {
      case Condition.Literal literal -> literal.value();
      case Condition.Query query -> {
        List<Match> matches = evaluate(query, current);
        yield matches.size() == 1 ? matches.getFirst().node() : null;
      }
    };
  }

  private boolean compare(@Nullable JsonNode a, Condition.Operator operator, @Nullable JsonNode b) {
    return switch (operator) {
      case EQUAL -> equal(a, b);
      case NOT_EQUAL -> !equal(a, b);
      case LESS -> less(a, b);
      case GREATER -> less(b, a);
      case LESS_OR_EQUAL -> less(a, b) || equal(a, b);
      case GREATER_OR_EQUAL -> less(b, a) || equal(a, b);
      case MATCHES ->
          a != null && b != null && b.kind() == JsonKind.STRING && compiled(b).isFoundIn(a, budget);
    };
  }

  private boolean equal(@Nullable JsonNode a, @Nullable JsonNode b) {
    return (a == null || b == null)
        ? (a == null && b == null)
        : JsonComparison.equal(a, b, false, budget);
  }

  private boolean less(@Nullable JsonNode a, @Nullable JsonNode b) {
    return a != null && b != null && JsonComparison.order(a, b, budget) == -1;
  }

  private BoundedRegex compiled(JsonNode text) {
    if (regex == null || !JsonComparison.equal(text, pattern, false, budget)) {
      regex = BoundedRegex.compile(text, budget);
      pattern = text;
    }
    return regex;
  }
}
