package io.flotilla.node.commands;

import io.flotilla.node.session.GlobMatchBudget;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import java.util.function.Predicate;

/** Matches names against Redis glob patterns, ignoring case. */
final class NamePatterns {
  private NamePatterns() {}

  static Predicate<String> of(String pattern, GlobMatchBudget budget) {
    Glob glob = new Glob(Ascii.bytes(pattern), true);
    return name -> budget.matches(glob, Ascii.bytes(name));
  }
}
