package io.flotilla.search.document;

import io.flotilla.search.common.TextCursor;
import io.flotilla.search.common.Utf8;
import java.util.Set;
import java.util.function.Consumer;

/** Splits text into words as Redis does: at spaces and ASCII punctuation, unless escaped. */
public final class Words {
  private Words() {}

  /** Visits the words in lower case, except the stop words. */
  public static void forEach(String text, Set<String> stopWords, Consumer<String> visitor) {
    int start = 0;
    for (int at = 0; at <= text.length(); at++) {
      if (at + 1 < text.length() && text.charAt(at) == '\\') {
        at++;
      } else if (at == text.length() || !TextCursor.isWordCharacter(text.charAt(at))) {
        String word = Utf8.lower(TextCursor.unescape(text.substring(start, at)));
        if (!word.isEmpty() && !stopWords.contains(word)) {
          visitor.accept(word);
        }
        start = at + 1;
      }
    }
  }
}
