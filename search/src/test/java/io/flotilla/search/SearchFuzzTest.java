package io.flotilla.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Transcript;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Mutates the commands of the transcripts. Each must get a reply or a client's error. */
final class SearchFuzzTest {
  private static final List<String> FRAGMENTS =
      List.of(
          """
          ( ) { } [ ] | - ~ * % @ $ $p : ; , . ' " \\ => w' ! ^ == \0 \377 \303 0 1 2 -1 inf nan 1e308
          1e-320 2147483648 9223372036854775807 =>{$weight:1e300} $..* null AS
          """
              .split("\\s"));

  private final Random random = new Random(TestSeed.get());

  @ParameterizedTest
  @MethodSource("io.flotilla.search.SearchTranscriptsTest#transcripts")
  void mutatedCommandsThrowNothing(Path file, @TempDir Path directory) {
    List<byte[][]> commands =
        Transcript.read(file).commandLines().stream()
            .filter(argv -> Stream.of(argv).allMatch(word -> word.length < 1000))
            .toList();
    List<String> words = commands.stream().flatMap(Stream::of).map(Ascii::text).toList();
    Set<Boolean> wasError = new HashSet<>();
    try (SimulatedShards shards = new SimulatedShards(directory, 1)) {
      for (byte[][] command : commands) {
        boolean isParsed =
            Ascii.text(command[0]).matches("FT.(CREATE|SEARCH|AGGREGATE|HYBRID)|HSET");
        shards.flushes = random.nextInt(4) == 0;
        for (int i = 0; isParsed && i < TestScale.of(300); i++) {
          List<String> mutated = mutate(command, words);
          try {
            wasError.add(
                shards.execute(mutated.stream().map(Ascii::bytes).toArray(byte[][]::new))
                    instanceof Reply.Error);
          } catch (RuntimeException | AssertionError e) {
            throw new AssertionError(mutated.toString(), e);
          }
        }
        shards.execute(command);
      }
    }
    assertThat(wasError).containsOnly(true, false);
  }

  private List<String> mutate(byte[][] command, List<String> words) {
    List<String> result = new ArrayList<>(Stream.of(command).map(Ascii::text).toList());
    do {
      int at = random.nextInt(3) == 0 ? 2 : random.nextInt(2, result.size());
      String old = result.get(at);
      int from = random.nextInt(old.length() + 1);
      int to = Math.min(old.length(), from + random.nextInt(3));
      String other = pick(random.nextBoolean() ? FRAGMENTS : words);
      switch (random.nextInt(6)) {
        case 0 -> result.set(at, other);
        case 1 -> result.addAll(at, List.of(pick(words), other));
        case 2 -> result.set(at, old.substring(0, from));
        case 3 -> result.set(at, old + " " + other);
        default -> result.set(at, old.substring(0, from) + other + old.substring(to));
      }
    } while (random.nextInt(3) == 0);
    return result;
  }

  private String pick(List<String> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
