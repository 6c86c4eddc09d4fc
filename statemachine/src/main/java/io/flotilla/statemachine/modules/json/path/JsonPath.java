package io.flotilla.statemachine.modules.json.path;

import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.PackedNode;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A parsed path. A JSONPath is {@code $}, or starts with {@code $.} or {@code $[}. Anything else is
 * a legacy path, which selects the same values as if it followed a {@code $}, but changes the form
 * of a command's reply.
 */
public final class JsonPath {
  /** The default path: the legacy form of the root. */
  public static final JsonPath LEGACY_ROOT = new JsonPath(List.of(), true);

  private static final JsonPath ROOT = new JsonPath(List.of(), false);

  private final List<Segment> segments;
  private final boolean legacy;

  private JsonPath(List<Segment> segments, boolean legacy) {
    this.segments = segments;
    this.legacy = legacy;
  }

  /**
   * Parses a path.
   *
   * @throws CommandException if it is invalid or exceeds a limit
   */
  public static JsonPath parse(byte[] text, JsonBudget budget) {
    if (text.length == 1 && (text[0] == '$' || text[0] == '.')) {
      return text[0] == '$' ? ROOT : LEGACY_ROOT;
    }
    boolean legacy = text.length < 2 || text[0] != '$' || (text[1] != '.' && text[1] != '[');
    return new JsonPath(PathParser.parse(text, legacy, budget), legacy);
  }

  /** Whether it is a legacy path. */
  public boolean isLegacy() {
    return legacy;
  }

  /** Whether it selects the whole document. */
  public boolean isRoot() {
    return segments.isEmpty();
  }

  /** Whether it has only single names and indexes, so that it selects at most one value. */
  public boolean isStatic() {
    return segments.stream().allMatch(Segment::isStatic);
  }

  /** A static path without its last segment. */
  public JsonPath parent() {
    return new JsonPath(segments.subList(0, segments.size() - 1), legacy);
  }

  /** The name at the end of a static path, or null if it ends with an index. */
  public @Nullable PackedNode lastName() {
    return segments.getLast().selectors().getFirst() instanceof Selector.Name last
        ? last.name()
        : null;
  }

  /** Returns the selected values in the order of RFC 9535. One may occur several times. */
  public List<Match> select(JsonNode root, JsonBudget budget) {
    Match start = new Match(root, null, 0);
    return isRoot() ? List.of(start) : new PathEvaluator(start, budget).select(segments, start);
  }
}
