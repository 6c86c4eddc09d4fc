package io.flotilla.node.transactions;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.CaseGenerator;
import io.flotilla.testing.amplification.Dataset;
import io.flotilla.testing.amplification.Scale;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A valid use of a command, with a different key at each of its positions. */
record CommandSample(Case source, boolean isLarge) {
  /** Large values are above the sizes that a coordinator prefetches or fetches whole. */
  private static final List<Scale> SIZES =
      List.of(new Scale(8, 8, 2, 0, 0), new Scale(2 << 10, 1000, 2, 0, 0));

  /**
   * WATCH is a {@link RequestForm}. The replies of twenty PFDEBUG exceed the memory of a group,
   * which is a documented exception.
   */
  private static final List<String> EXCLUDED = List.of("watch", "pfdebug");

  /** Enough for all repetitions of a blocking pop. */
  private static final int QUEUE_ELEMENTS = 200;

  /** For each command and size, the shortest case among those with the most keys, up to three. */
  static List<CommandSample> all(Predicate<String> isSelected) {
    List<CommandSample> samples = new ArrayList<>();
    for (Scale size : SIZES) {
      Map<String, CommandSample> best = new TreeMap<>();
      CaseGenerator.shardCases(size).stream()
          .map(each -> new CommandSample(each, !size.equals(SIZES.getFirst())))
          .filter(each -> each.isUsable() && isSelected.test(each.command().fullName()))
          .forEach(each ->
              best.merge(
                  each.command().fullName(),
                  each,
                  (one, other) -> other.rank() > one.rank() ? other : one));
      samples.addAll(best.values());
    }
    return samples;
  }

  /** A {@link Program} separates words by spaces, and expands those that start with a hash sign. */
  private boolean isUsable() {
    return keyIndexes().length > 0
        && source.trigger().isEmpty()
        && !command().runsScript()
        && !EXCLUDED.contains(command().fullName())
        && source.command().stream().allMatch(word -> word.matches("[!\"$-~][!-~]*"));
  }

  private long rank() {
    return Math.min(keyIndexes().length, 3) * 1_000_000L
        - (source.datasets().isEmpty() ? 500_000 : 0)
        - String.join("", source.command()).length();
  }

  Command command() {
    return requireNonNull(SimulatedNode.TABLE.find(argv()));
  }

  private byte[][] argv() {
    return source.command().stream().map(Ascii::bytes).toArray(byte[][]::new);
  }

  private int[] keyIndexes() {
    int[] indexes = command().keyIndexes(argv());
    return indexes == null ? new int[0] : indexes;
  }

  /** The command, given the key for each position. */
  String line(IntFunction<String> keys) {
    List<String> words = new ArrayList<>(source.command());
    int[] indexes = keyIndexes();
    IntStream.range(0, indexes.length).forEach(i -> words.set(indexes[i], keys.apply(i)));
    if (command().has(CommandFlag.BLOCKING) && words.contains("COUNT")) {
      words.set(words.indexOf("COUNT") + 1, "1"); // Otherwise the first client takes everything.
    }
    return String.join(" ", words);
  }

  /** The commands that give each key the data that the case has at its position. */
  List<String> data(IntFunction<String> keys) {
    List<String> lines = new ArrayList<>();
    int[] indexes = keyIndexes();
    for (int i = 0; i < indexes.length; i++) {
      String original = source.command().get(indexes[i]);
      String key = keys.apply(i);
      lines.add("DEL " + key);
      Stream.concat(
              source.datasets().stream().flatMap(each -> commandsOf(each, original).stream()),
              source.prelude().stream())
          .filter(words -> words.contains(original))
          .map(words -> words.stream().map(word -> word.equals(original) ? key : word))
          .forEach(words -> lines.add(words.collect(Collectors.joining(" "))));
      if (command().has(CommandFlag.BLOCKING) && !command().fullName().startsWith("x")) {
        boolean isSorted = command().fullName().startsWith("bz");
        lines.add(
            IntStream.range(0, QUEUE_ELEMENTS)
                .mapToObj(element -> (isSorted ? " 0 e" : " e") + element)
                .collect(Collectors.joining("", (isSorted ? "ZADD " : "RPUSH ") + key, "")));
      }
    }
    return lines;
  }

  /**
   * Two datasets make a single command take up to a second, which would hide all other costs. The
   * full Bloom filter needs more memory to grow than a request has.
   */
  private List<List<String>> commandsOf(Dataset dataset, String key) {
    return switch (dataset) {
      case TEXT -> List.of(List.of("SET", key, "ab".repeat(isLarge ? 100 : 4)));
      case BLOOM -> List.of(List.of("BF.RESERVE", key, "0.01", isLarge ? "20000" : "100"));
      case CUCKOO -> List.of(List.of("CF.RESERVE", key, isLarge ? "20000" : "100"));
      default -> dataset.commands(source.scale());
    };
  }
}
