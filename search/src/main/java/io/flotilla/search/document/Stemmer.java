package io.flotilla.search.document;

import io.flotilla.search.common.Utf8;
import io.flotilla.search.schema.Language;
import org.jspecify.annotations.Nullable;
import org.tartarus.snowball.SnowballStemmer;

/** The Snowball stemmer of one language. Not thread-safe. */
public final class Stemmer {
  /** Precedes a stem in the index. No word starts with it, because words are in lower case. */
  public static final char MARKER = 'S';

  /** Redis's default for MINSTEMLEN. */
  private static final int MIN_WORD_BYTES = 4;

  private static final int MAX_WORD_BYTES = 128;

  private record Stemmed(Language language, String word, String stem) {}

  /** Recent results of all threads, by the hash of their word. A race only repeats the work. */
  private static final @Nullable Stemmed[] RECENT = new Stemmed[8192];

  private final Language language;
  private final SnowballStemmer snowball;

  /** Loads the stemmer of this language. */
  public Stemmer(Language language) {
    this.language = language;
    String name = Character.toUpperCase(language.name().charAt(0)) + language.name().substring(1);
    try {
      snowball =
          Class.forName("org.tartarus.snowball.ext." + name + "Stemmer")
              .asSubclass(SnowballStemmer.class)
              .getConstructor()
              .newInstance();
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("Lucene has no stemmer for " + name, e);
    }
  }

  /** The stem of a word, which may be the word itself. */
  public String stem(String word) {
    if (word.length() < MIN_WORD_BYTES || word.length() > MAX_WORD_BYTES) {
      return word;
    }
    int index = word.hashCode() & (RECENT.length - 1);
    Stemmed recent = RECENT[index];
    if (recent == null || !recent.word.equals(word) || !recent.language.equals(language)) {
      recent = new Stemmed(language, word, compute(word));
      RECENT[index] = recent;
    }
    return recent.stem;
  }

  private String compute(String word) {
    String text = Utf8.decode(word);
    if (text == null) {
      return word;
    }
    snowball.setCurrent(text);
    snowball.stem();
    return Utf8.encode(snowball.getCurrent());
  }
}
