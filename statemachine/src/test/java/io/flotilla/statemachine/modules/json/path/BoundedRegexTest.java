package io.flotilla.statemachine.modules.json.path;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.re2j.Pattern;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonStrings;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Compares the bound that is computed from a pattern's text with the program that RE2/J builds. */
final class BoundedRegexTest {
  private static final String[] TOKENS =
      ("a b é 😀 . ^ $ | | ( ( ( ) ) ) (?: (?i) (?s: (?-i) (?P<n> (?<m> [ ] [^ - : [: :] [:alpha:]"
              + " * + ? { } , {0} {3} {9} {2,7} {0,5} {4,} \\ \\Q \\E \\d \\b \\pL \\p{Greek} \\p"
              + " \\x{41} \\x41 \\101 \\z")
          .split(" ", -1);

  private static JsonNode string(String text) {
    byte[] bytes = text.getBytes(UTF_8);
    return JsonStrings.of(bytes, 0, bytes.length);
  }

  /** Any other exception than a client's error would halt every replica. */
  @Test
  void acceptedPatternsRunAndStayWithinTheirBound() {
    Random random = new Random(TestSeed.get());
    JsonNode input = string("aAb é😀-:]\n1");
    int accepted = 0;
    for (int run = 0; run < TestScale.of(30_000); run++) {
      String pattern =
          random
              .ints(1 + random.nextInt(12), 0, TOKENS.length)
              .mapToObj(i -> TOKENS[i])
              .collect(Collectors.joining());
      try {
        BoundedRegex.compile(string(pattern), JsonBudget.UNLIMITED)
            .isFoundIn(input, JsonBudget.UNLIMITED);
      } catch (CommandException e) {
        assertThat(e.reply().text()).startsWith("ERR invalid regular expression: ");
        continue;
      }
      accepted++;
      assertThat(BoundedRegex.instructionBound(pattern))
          .as(pattern)
          .isGreaterThanOrEqualTo(Pattern.compile(pattern).programSize());
    }
    assertThat(accepted).isPositive();
  }
}
