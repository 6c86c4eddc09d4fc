package io.flotilla.search.query;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.common.TextCursor;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The attributes of a clause, as in {@code =>{$weight: 2}}, and the options of KNN. */
final class Attributes {
  double weight = 1;
  @Nullable String distanceName;
  @Nullable Integer efRuntime;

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

  void set(String name, String value) {
    String attribute = name.toUpperCase(Locale.ROOT);
    switch (attribute) {
      case "WEIGHT" -> weight = ArgumentCursor.parseDouble(attribute, value);
      case "AS", "YIELD_DISTANCE_AS" -> distanceName = value;
      case "EF_RUNTIME" ->
          efRuntime = SearchLimit.CANDIDATES.check(ArgumentCursor.parseLong(attribute, value, 1));
      // These tune Redis's algorithms.
      case "EPSILON", "HYBRID_POLICY", "BATCH_SIZE", "SHARD_K_RATIO" -> {}
      case "SLOP", "INORDER", "PHONETIC" -> throw SearchErrors.unsupported(attribute);
      default -> throw SearchErrors.unknown("attribute", name);
    }
  }
}
