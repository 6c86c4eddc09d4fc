package io.flotilla.search.match;

import static java.util.Objects.requireNonNullElse;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Utf8;
import java.util.Arrays;
import org.apache.lucene.search.FuzzyQuery;
import org.apache.lucene.util.automaton.CompiledAutomaton;
import org.apache.lucene.util.automaton.LevenshteinAutomata;
import org.jspecify.annotations.Nullable;

/** The words within a Levenshtein distance of one word, counted in code points. */
public final class FuzzyPattern implements TermPattern {
  /** Building an automaton cannot be interrupted, so the terms are scanned for longer words. */
  private static final int MAX_AUTOMATON_BYTES = 64;

  private final String word;
  private final int[] codePoints;
  private final int maxEdits;

  /** Creates the pattern for a word in lower case. */
  public FuzzyPattern(String word, int maxEdits) {
    this.word = word;
    this.codePoints = codePoints(word);
    this.maxEdits = maxEdits;
  }

  private static int[] codePoints(String word) {
    return requireNonNullElse(Utf8.decode(word), word).codePoints().toArray();
  }

  @Override
  public String toString() {
    return "%".repeat(maxEdits) + word;
  }

  @Override
  public String prefix() {
    return "";
  }

  @Override
  public @Nullable CompiledAutomaton automaton() {
    String text = word.length() > MAX_AUTOMATON_BYTES ? null : Utf8.decode(word);
    return text == null || maxEdits > LevenshteinAutomata.MAXIMUM_SUPPORTED_DISTANCE
        ? null
        : FuzzyQuery.getFuzzyAutomaton(text, maxEdits, 0, false);
  }

  @Override
  public boolean matches(String term, Budget budget) {
    int[] other = codePoints(term);
    return Math.abs(other.length - codePoints.length) <= maxEdits
        && isWithin(other, 0, 0, maxEdits);
  }

  /** Tries the three edits at the first difference, which makes at most 40 calls. */
  private boolean isWithin(int[] other, int from, int otherFrom, int edits) {
    if (edits < 0 || from > codePoints.length || otherFrom > other.length) {
      return false;
    }
    int same = Arrays.mismatch(codePoints, from, codePoints.length, other, otherFrom, other.length);
    return same < 0
        || isWithin(other, from + same + 1, otherFrom + same + 1, edits - 1)
        || isWithin(other, from + same + 1, otherFrom + same, edits - 1)
        || isWithin(other, from + same, otherFrom + same + 1, edits - 1);
  }
}
