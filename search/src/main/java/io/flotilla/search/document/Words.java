package io.flotilla.search.document;

import io.flotilla.search.common.TextCursor;
import io.flotilla.search.common.Utf8;
import java.util.Set;
import java.util.function.Consumer;

/** Splits text into words as Redis does: at spaces and ASCII punctuation, unless escaped. */
public final class Words {
  private Words() {}

  /** Receives a word in lower case, and its range in the text. */
  public interface Visitor {
    /** The end is exclusive. */
    void visit(String word, int start, int end);
  }

  /** Visits the words in lower case, except the stop words. */
  public static void forEach(String text, Set<String> stopWords, Consumer<String> visitor) {
    forEachWithOffsets(
        text,
        (word, start, end) -> {
          if (!stopWords.contains(word)) {
            visitor.accept(word);
          }
        });
  }

  /** Visits all words. */
  public static void forEachWithOffsets(String text, Visitor visitor) {
    int start = 0;
    for (int at = 0; at <= text.length(); at++) {
      if (at + 1 < text.length() && text.charAt(at) == '\\') {
        at++;
      } else if (at == text.length() || !TextCursor.isWordCharacter(text.charAt(at))) {
        String word = Utf8.lower(TextCursor.unescape(text.substring(start, at)));
        if (!word.isEmpty()) {
          visitor.visit(word, start, at);
        }
        start = at + 1;
      }
    }
  }
}
