package io.flotilla.search.schema;

import static java.util.Objects.requireNonNullElse;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.Utf8;
import io.flotilla.statemachine.command.CommandException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The options of {@code FT.CREATE} before SCHEMA.
 *
 * @param prefixes never empty; an empty prefix matches all keys
 * @param customStopWords null for the default list
 * @param hints storage options that do not change what is indexed
 */
public record IndexOptions(
    boolean isJson,
    List<String> prefixes,
    @Nullable String filter,
    Language language,
    @Nullable String languageField,
    double score,
    @Nullable String scoreField,
    @Nullable String payloadField,
    @Nullable Set<String> customStopWords,
    List<String> hints) {
  private static final Set<String> DEFAULT_STOP_WORDS =
      Set.of(
          """
          a an and are as at be but by for if in into is it no not of on or such that the their then
          there these they this to was will with
          """
              .split("\\s"));

  private enum KeyType {
    HASH,
    JSON
  }

  /** The words that TEXT fields and queries omit, in lower case. */
  public Set<String> stopWords() {
    return requireNonNullElse(customStopWords, DEFAULT_STOP_WORDS);
  }

  static IndexOptions parse(ArgumentCursor in) {
    boolean isJson = false;
    List<String> prefixes = List.of();
    String filter = null;
    Language language = Language.ENGLISH;
    String languageField = null;
    double score = 1;
    String scoreField = null;
    String payloadField = null;
    Set<String> stopWords = null;
    List<String> hints = new ArrayList<>();
    while (!in.accept("SCHEMA")) {
      if (!in.hasNext()) {
        throw new CommandException("No schema found");
      }
      String option = in.nextOption();
      switch (option) {
        case "ON" -> isJson = in.nextEnum(KeyType.class) == KeyType.JSON;
        case "PREFIX" -> prefixes = List.copyOf(in.nextCounted().rest());
        case "FILTER" -> filter = in.next();
        case "LANGUAGE" -> language = Language.parse(in.next());
        case "LANGUAGE_FIELD" -> languageField = in.next();
        case "SCORE" -> score = in.nextDouble();
        case "SCORE_FIELD" -> scoreField = in.next();
        case "PAYLOAD_FIELD" -> payloadField = in.next();
        case "STOPWORDS" ->
            stopWords = Set.copyOf(in.nextCounted().rest().stream().map(Utf8::lower).toList());
        case "MAXTEXTFIELDS", "NOOFFSETS", "NOHL", "NOFIELDS", "NOFREQS" -> hints.add(option);
        case "INDEXALL" -> in.next();
        case "TEMPORARY", "SKIPINITIALSCAN" -> throw SearchErrors.unsupported(option);
        default -> throw in.unknown();
      }
    }
    if (score > 1) {
      throw SearchErrors.badArgument("SCORE", "expected a number from 0 to 1, got " + score);
    }
    return new IndexOptions(
        isJson,
        prefixes.isEmpty() ? List.of("") : prefixes,
        filter,
        language,
        languageField,
        score,
        scoreField,
        payloadField,
        stopWords,
        List.copyOf(hints));
  }
}
