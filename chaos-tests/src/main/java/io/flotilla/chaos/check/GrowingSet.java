package io.flotilla.chaos.check;

import java.util.TreeSet;

/** Model of an initially empty set of integers. */
public record GrowingSet()
    implements Model<GrowingSet.Members, GrowingSet.Action, GrowingSet.Members> {
  /** An operation on a set. */
  public sealed interface Action {
    String key();
  }

  /** Adds an element. Returns a singleton if it was new, otherwise the empty set. */
  public record Add(String key, long element) implements Action {}

  /** Removes an element. Returns a singleton if it was present, otherwise the empty set. */
  public record Remove(String key, long element) implements Action {}

  /** Returns all elements. */
  public record Read(String key) implements Action {}

  /** A sorted set of elements, never modified. */
  public record Members(TreeSet<Long> elements) {
    /** The empty set. */
    public static final Members NONE = of();

    /** Returns a set of the given elements. */
    public static Members of(long... elements) {
      TreeSet<Long> set = new TreeSet<>();
      for (long element : elements) {
        set.add(element);
      }
      return new Members(set);
    }

    private Members with(long element) {
      TreeSet<Long> set = new TreeSet<>(elements);
      set.add(element);
      return new Members(set);
    }

    private Members without(long element) {
      TreeSet<Long> set = new TreeSet<>(elements);
      set.remove(element);
      return new Members(set);
    }
  }

  @Override
  public Members initial() {
    return Members.NONE;
  }

  @Override
  public Step<Members, Members> step(Members state, Action action) {
    return switch (action) {
      case Add add ->
          state.elements.contains(add.element)
              ? new Step<>(state, Members.NONE)
              : new Step<>(state.with(add.element), Members.of(add.element));
      case Remove remove ->
          state.elements.contains(remove.element)
              ? new Step<>(state.without(remove.element), Members.of(remove.element))
              : new Step<>(state, Members.NONE);
      case Read read -> new Step<>(state, state);
    };
  }

  @Override
  public boolean changes(Action action) {
    return !(action instanceof Read);
  }
}
