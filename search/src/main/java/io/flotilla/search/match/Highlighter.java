package io.flotilla.search.match;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.document.Stemmer;
import io.flotilla.search.document.Words;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.Language;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** HIGHLIGHT and SUMMARIZE. It finds a query's terms in the returned text again. Immutable. */
public record Highlighter(
    List<TextTerm> terms,
    Language language,
    Set<String> stopWords,
    @Nullable Tags tags,
    @Nullable Summary summary) {
  private static final int TOKEN_BYTES = 48;

  /** The arguments of HIGHLIGHT. Without fields, it applies to all. */
  public record Tags(List<String> fields, String open, String close) {
    /** Parses what follows the keyword. */
    public static Tags parse(ArgumentCursor in) {
      List<String> fields = parseFields(in);
      return in.accept("TAGS")
          ? new Tags(fields, in.next(), in.next())
          : new Tags(fields, "<b>", "</b>");
    }
  }

  /** The arguments of SUMMARIZE. Without fields, it applies to all. */
  public record Summary(List<String> fields, long fragments, long contextWords, String separator) {
    /** Parses what follows the keyword. */
    public static Summary parse(ArgumentCursor in) {
      List<String> fields = parseFields(in);
      long fragments = 3;
      long contextWords = 20;
      String separator = "... ";
      while (true) {
        if (in.accept("FRAGS")) {
          fragments = in.nextLong(1);
        } else if (in.accept("LEN")) {
          contextWords = in.nextLong(0);
        } else if (in.accept("SEPARATOR")) {
          separator = in.next();
        } else {
          return new Summary(fields, fragments, contextWords, separator);
        }
      }
    }
  }

  private record Token(int start, int end, boolean matches) {}

  /** The tokens from one index to an exclusive end. */
  private record Fragment(int from, int to, int matches) {}

  private static List<String> parseFields(ArgumentCursor in) {
    List<String> fields = in.accept("FIELDS") ? in.nextCounted().rest() : List.of();
    SearchLimit.PROPERTIES.check(fields.size());
    return fields;
  }

  /** The fields that either option names. */
  public List<String> namedFields() {
    return Stream.concat(
            summary == null ? Stream.empty() : summary.fields.stream(),
            tags == null ? Stream.empty() : tags.fields.stream())
        .distinct()
        .toList();
  }

  /** Returns a TEXT field's value as the client receives it. */
  public byte[] apply(FieldDefinition field, byte[] value, Budget budget) {
    Tags marks = tags != null && covers(tags.fields, field) ? tags : null;
    Summary cuts = summary != null && covers(summary.fields, field) ? summary : null;
    if (marks == null && cuts == null) {
      return value;
    }
    budget.memory(5L * value.length);
    String text = Ascii.text(value);
    List<Token> tokens = tokenize(field, text, budget);
    if (cuts == null) {
      return Ascii.bytes(mark(text, 0, text.length(), tokens, marks, budget));
    }
    if (tokens.stream().noneMatch(Token::matches)) {
      return Ascii.bytes(head(text, tokens, cuts).replaceAll("\\s+", " "));
    }
    StringBuilder result = new StringBuilder();
    for (Fragment fragment : fragments(tokens, cuts)) {
      List<Token> part = tokens.subList(fragment.from, fragment.to);
      budget.memory(3L * cuts.separator.length());
      String marked = mark(text, part.getFirst().start, part.getLast().end, part, marks, budget);
      result.append(marked.replaceAll("\\s+", " ")).append(cuts.separator);
    }
    return Ascii.bytes(result.toString());
  }

  private static boolean covers(List<String> names, FieldDefinition field) {
    return names.isEmpty()
        || names.contains(field.name())
        || names.contains(field.path().identifier());
  }

  private List<Token> tokenize(FieldDefinition field, String text, Budget budget) {
    List<TextTerm> wanted = new ArrayList<>();
    for (TextTerm term : terms) {
      List<FieldDefinition> searched = term.fields();
      budget.work(10L + searched.size());
      if (searched.stream().anyMatch(each -> each.number() == field.number())) {
        wanted.add(term);
      }
    }
    Stemmer stemmer = new Stemmer(language);
    List<Token> tokens = new ArrayList<>();
    Words.forEachWithOffsets(
        text,
        (word, start, end) -> {
          budget.memory(TOKEN_BYTES);
          boolean matches =
              !stopWords.contains(word)
                  && wanted.stream().anyMatch(term -> term.matches(field, word, stemmer, budget));
          tokens.add(new Token(start, end, matches));
        });
    return tokens;
  }

  /** The summary of a text without a match: as many words as all fragments would have. */
  private static String head(String text, List<Token> tokens, Summary summary) {
    double words = (double) Math.max(1, summary.contextWords) * summary.fragments;
    return tokens.size() <= words ? text : text.substring(0, tokens.get((int) words - 1).end);
  }

  /** The fragments with the most matches, in the order of the text. */
  private static List<Fragment> fragments(List<Token> tokens, Summary summary) {
    List<Fragment> all = new ArrayList<>();
    for (int at = 0, previousEnd = 0; at < tokens.size(); at++) {
      if (at >= previousEnd && tokens.get(at).matches) {
        int from = (int) Math.max(previousEnd, at - summary.contextWords / 2);
        int matches = 0;
        int to = at;
        while (to < tokens.size()
            && (tokens.get(to).matches || to - from - matches < summary.contextWords)) {
          matches += tokens.get(to++).matches ? 1 : 0;
        }
        all.add(new Fragment(from, to, matches));
        previousEnd = to;
      }
    }
    return all.stream()
        .sorted(Comparator.comparingInt(Fragment::matches).reversed())
        .limit(summary.fragments)
        .sorted(Comparator.comparingInt(Fragment::from))
        .toList();
  }

  private static String mark(
      String text, int start, int end, List<Token> tokens, @Nullable Tags tags, Budget budget) {
    StringBuilder marked = new StringBuilder();
    int copied = start;
    for (Token token : tokens) {
      if (tags != null && token.matches) {
        budget.memory(4L * (tags.open.length() + tags.close.length()));
        marked.append(text, copied, token.start).append(tags.open);
        marked.append(text, token.start, token.end).append(tags.close);
        copied = token.end;
      }
    }
    return marked.append(text, copied, end).toString();
  }
}
