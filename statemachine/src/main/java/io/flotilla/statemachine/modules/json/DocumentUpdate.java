package io.flotilla.statemachine.modules.json;

import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.keyspace.WrongTypeException;
import io.flotilla.statemachine.modules.json.document.ArrayEditor;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonLimits;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.ObjectEditor;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import io.flotilla.statemachine.modules.json.path.Match;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One command's changes to one key. It derives new versions of the immutable document, and only
 * {@link #commit} changes the keyspace, so an error at any earlier point has no effect.
 */
final class DocumentUpdate {
  /** A target, and its entries in its parent's map and in an editor. */
  private static final int TARGET_BYTES = 200;

  private static final int TARGET_STEPS = 60;

  /** The leaf and the branches that one change copies. */
  private static final int COPIED_BYTES = 2048;

  /** Computes the new value of a match. */
  @FunctionalInterface
  interface Change {
    /**
     * Returns the new value, the same one for no change, or null to remove it.
     *
     * @param index the index of the match
     * @param current its value, with the changes to its descendants and by its earlier duplicates
     */
    @Nullable JsonNode apply(int index, JsonNode current);
  }

  /** A value that is a match or contains one. */
  private static final class Target {
    final JsonNode node;
    final List<Integer> matches = new ArrayList<>(0);
    final TreeMap<Integer, Target> children = new TreeMap<>();
    @Nullable JsonNode result;
    boolean changed;

    Target(JsonNode node) {
      this.node = node;
    }
  }

  private final WriteContext context;
  private final JsonBudget budget;
  private final byte[] key;
  private final @Nullable JsonValue stored;
  private @Nullable JsonNode root;
  private boolean changed;
  private long reservedBytes;
  private long unsharedBytes;

  DocumentUpdate(WriteContext context, byte[] key) {
    this.context = context;
    this.budget = JsonBudget.of(context.meter());
    this.key = key;
    try {
      this.stored = context.modify(key, JsonType.DATA_TYPE);
    } catch (WrongTypeException e) {
      throw new CommandException(JsonErrors.WRONG_KEY_TYPE);
    }
    this.root = stored == null ? null : stored.root();
  }

  JsonBudget budget() {
    return budget;
  }

  /** Whether there is a document, after the changes so far. */
  boolean exists() {
    return root != null;
  }

  /** The document after the changes so far. Fails if there is none. */
  JsonNode root() {
    if (root == null) {
      throw new CommandException(JsonErrors.NO_KEY);
    }
    return root;
  }

  List<Match> select(JsonPath path) {
    return path.select(root(), budget);
  }

  /** Fails unless this many nested containers fit at the location of a match. */
  void checkDepth(Match match, int height) {
    if (height > 0) {
      int depth = match.depth();
      budget.work(depth);
      if (depth + height > JsonLimits.MAX_DEPTH) {
        throw new CommandException(JsonLimits.TOO_DEEP);
      }
    }
  }

  /** Replaces the whole document, or creates it. */
  void setRoot(JsonNode node) {
    unsharedBytes += root == null ? 0 : root.footprint();
    finish(node);
  }

  /** Applies a change to each match, descendants first. */
  void changeAll(List<Match> matches, Change change) {
    change(matches, false, change);
  }

  /** Applies a change once to each match that is not inside another, and discards the old value. */
  void changeOutermost(List<Match> matches, Change change) {
    change(matches, true, change);
  }

  /** Stores the document and emits the event, if anything has changed. */
  void commit(String event) {
    if (!changed) {
      return;
    }
    JsonValue value = stored == null ? new JsonValue(root()) : stored;
    value.update(root(), unsharedBytes);
    context.changed(key, value, NotificationClass.MODULE, event);
  }

  private void change(List<Match> matches, boolean outermostOnly, Change change) {
    Target top = new Target(root());
    Match lastParent = null;
    Target lastContainer = top;
    for (int i = 0; i < matches.size(); i++) {
      Match match = matches.get(i);
      Match parent = match.parent();
      if (parent != null && !parent.equals(lastParent)) { // siblings are usually adjacent
        lastParent = parent;
        lastContainer = locate(parent, top);
      }
      (parent == null ? top : child(lastContainer, match)).matches.add(i);
    }
    rewrite(top, outermostOnly, change);
    if (top.changed) {
      finish(Objects.requireNonNull(top.result, "the root cannot be removed"));
    }
  }

  private Target locate(Match match, Target top) {
    Match parent = match.parent();
    return parent == null ? top : child(locate(parent, top), match);
  }

  private Target child(Target container, Match match) {
    budget.work(TARGET_STEPS);
    Target child = container.children.get(match.position());
    if (child == null) {
      budget.memory(TARGET_BYTES);
      child = new Target(match.node());
      container.children.put(match.position(), child);
    }
    return child;
  }

  @SuppressWarnings("ReferenceEquality") // editors and changes return the same node for no change
  private void rewrite(Target target, boolean outermostOnly, Change change) {
    JsonNode node = target.node;
    boolean replaces = outermostOnly && !target.matches.isEmpty();
    if (!replaces && !target.children.isEmpty()) {
      for (Target child : target.children.values()) {
        rewrite(child, outermostOnly, change);
      }
      node = checked(node.kind() == JsonKind.ARRAY ? newArray(target) : newObject(target));
      target.children.clear();
    }
    for (int index : replaces ? target.matches.subList(0, 1) : target.matches) {
      JsonNode before = Objects.requireNonNull(node);
      node = change.apply(index, before);
      if (node != before) {
        long growth = (node == null ? 0 : checked(node).footprint()) - before.footprint();
        reserve(growth);
        boolean isShared = !replaces && before.kind().isContainer();
        unsharedBytes += COPIED_BYTES + (isShared ? Math.max(0, -growth) : before.footprint());
      }
    }
    target.result = node;
    target.changed = node != target.node;
  }

  private JsonNode newArray(Target array) {
    ArrayEditor editor = new ArrayEditor(array.node, budget);
    array.children.forEach((position, child) -> {
      if (child.changed) {
        editor.splice(
            position, position + 1, child.result == null ? List.of() : List.of(child.result));
      }
    });
    return editor.build();
  }

  private JsonNode newObject(Target object) {
    ObjectEditor editor = new ObjectEditor(object.node, budget);
    // A removal moves the last member, so only the positions before it stay valid.
    object
        .children
        .descendingMap()
        .forEach((position, child) -> {
          if (child.result == null) {
            editor.remove(position);
          } else if (child.changed) {
            editor.set(position, child.result);
          }
        });
    return editor.build();
  }

  private void finish(JsonNode newRoot) {
    long growth = JsonValue.footprintOf(newRoot) - (stored == null ? 0 : stored.footprint());
    reserve(growth - reservedBytes);
    root = newRoot;
    changed = true;
  }

  private void reserve(long bytes) {
    if (bytes > 0) {
      context.meter().store(bytes);
      reservedBytes += bytes;
    }
  }

  private static JsonNode checked(JsonNode node) {
    if (node.textLength() > JsonLimits.MAX_TEXT_BYTES) {
      throw CommandException.ofLimit(new Reply.Error(JsonLimits.TOO_LARGE));
    }
    return node;
  }
}
