package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.search.schema.FieldDefinition;
import org.apache.lucene.util.automaton.CompiledAutomaton;
import org.jspecify.annotations.Nullable;

/** A set of terms: those that start with a prefix and pass a test. It is never truncated. */
public interface TermPattern {
  /** The start of all terms in the set. */
  String prefix();

  /** Whether a term with the prefix is in the set. */
  boolean matches(String term, Budget budget);

  /** An automaton that skips other terms, if the prefix does not suffice. */
  default @Nullable CompiledAutomaton automaton() {
    return null;
  }

  /** Matches the documents that have one of the terms in a TAG field, with a score of 1. */
  default Clause in(FieldDefinition field) {
    return Clause.leaf(budget -> new PatternQuery(field, this, budget));
  }
}
