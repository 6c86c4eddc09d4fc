package io.flotilla.search.query;

import static java.util.Objects.requireNonNullElse;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.common.TextCursor;
import io.flotilla.search.match.Clause;
import io.flotilla.search.match.Proximity;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The attributes of a clause, as in {@code =>{$weight: 2}}, and the options of KNN. */
final class Attributes {
  double weight = 1;
  @Nullable String distanceName;
  @Nullable Integer efRuntime;
  private @Nullable Long slop;
  private @Nullable Boolean inOrder;

  /** Parses a list of attributes if one follows. */
  Attributes parse(TextCursor in, QueryOptions options) {
    while (in.accept("=>", "{")) {
      do {
        in.expect("$");
        String name = in.read("an attribute", TextCursor::isWordCharacter);
        in.expect(":");
        set(name, Ranges.value(in, options));
      } while (in.accept(";") && !in.isAt("}"));
      in.expect("}");
    }
    return this;
  }

  /** Applies the weight, and any SLOP or INORDER that replaces the request's. */
  Clause applyTo(Clause clause, Proximity request) {
    if (slop == null && inOrder == null) {
      return clause.weighted(weight);
    }
    Proximity proximity =
        new Proximity(request.slop(), requireNonNullElse(inOrder, request.inOrder()));
    return clause.within(slop == null ? proximity : proximity.withSlop(slop)).weighted(weight);
  }

  private static boolean parseBoolean(String attribute, String value) {
    return switch (value.toLowerCase(Locale.ROOT)) {
      case "true", "1" -> true;
      case "false", "0" -> false;
      default ->
          throw SearchErrors.badArgument(
              attribute, "expected true or false, got " + SearchErrors.quoted(value));
    };
  }

  private static void requirePositive(String attribute, String value, double max) {
    double number = ArgumentCursor.parseDouble(attribute, value);
    if (number == 0 || number > max) {
      throw SearchErrors.badArgument(attribute, SearchErrors.quoted(value) + " is out of range");
    }
  }

  void set(String name, String value) {
    String attribute = name.toUpperCase(Locale.ROOT);
    switch (attribute) {
      case "WEIGHT" -> weight = ArgumentCursor.parseDouble(attribute, value);
      case "AS", "YIELD_DISTANCE_AS" -> distanceName = value;
      case "EF_RUNTIME" ->
          efRuntime = SearchLimit.CANDIDATES.check(ArgumentCursor.parseLong(attribute, value, 1));
      // The next four tune Redis's algorithms, and are only validated.
      case "EPSILON" -> requirePositive(attribute, value, Double.MAX_VALUE);
      case "SHARD_K_RATIO" -> requirePositive(attribute, value, 1);
      case "BATCH_SIZE" -> ArgumentCursor.parseLong(attribute, value, 1);
      case "HYBRID_POLICY" -> {
        if (!Set.of("ADHOC_BF", "BATCHES").contains(value.toUpperCase(Locale.ROOT))) {
          throw SearchErrors.badArgument(attribute, "expected ADHOC_BF or BATCHES");
        }
      }
      case "SLOP" -> slop = ArgumentCursor.parseLong(attribute, value, -1);
      case "INORDER" -> inOrder = parseBoolean(attribute, value);
      case "PHONETIC" -> throw SearchErrors.unsupported(attribute);
      default -> throw SearchErrors.unknown("attribute", name);
    }
  }
}
