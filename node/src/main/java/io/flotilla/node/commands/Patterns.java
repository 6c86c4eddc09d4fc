package io.flotilla.node.commands;

import io.flotilla.node.session.MatchBudget;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import java.util.function.Predicate;

/** Names by Redis's glob patterns, in any case. */
final class Patterns {
  private Patterns() {}

  static Predicate<String> of(String pattern, MatchBudget budget) {
    Glob glob = new Glob(Ascii.bytes(pattern), true);
    return name -> budget.matches(glob, Ascii.bytes(name));
  }
}
