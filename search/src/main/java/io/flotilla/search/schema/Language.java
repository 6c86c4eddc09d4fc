package io.flotilla.search.schema;

import io.flotilla.search.common.SearchErrors;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/**
 * A language that has a Snowball stemmer.
 *
 * @param name its English name in lower case
 */
public record Language(String name) {
  /** The default language. */
  public static final Language ENGLISH = new Language("english");

  /** The names of all languages. */
  public static final Set<String> NAMES =
      Set.of(
          """
          arabic armenian basque catalan danish dutch english finnish french german greek hindi
          hungarian indonesian irish italian lithuanian nepali norwegian portuguese romanian russian
          serbian spanish swedish tamil turkish yiddish
          """
              .split("\\s"));

  /** Returns the language of this name, in any case. */
  public static Optional<Language> find(String name) {
    return Optional.of(name.toLowerCase(Locale.ROOT)).filter(NAMES::contains).map(Language::new);
  }

  /** Returns the language of a LANGUAGE option. */
  public static Language parse(String name) {
    return find(name)
        .orElseThrow(() -> SearchErrors.unsupported("LANGUAGE " + SearchErrors.quoted(name)));
  }
}
