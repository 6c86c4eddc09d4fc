package io.flotilla.node.transactions;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.log.BatchItem;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A simulated client's request, as commands that {@link KeyspaceModel} knows. The argument {@code
 * #n} stands for n bytes. In a script, the key {@code @} depends on the previous reply.
 *
 * @param declared the keys that a script declares, or that a transaction has watched
 */
record Program(Form form, int database, List<String> declared, List<String> lines) {
  /** The keys that {@code @} chooses from; two on each shard. */
  static final List<String> KEYS = List.of("k0", "k1", "k2", "k3", "k4", "k5");

  private static final String SCRIPT =
      """
      local replies = {}
      for i, line in ipairs(ARGV) do
        local words = {}
        for word in line:gmatch('[^ ]+') do
          words[#words + 1] = word == '@' and 'k' .. replies[i - 1] % 6 or word
        end
        replies[i] = redis.call(unpack(words))
      end
      return replies
      """;

  /** How the commands are sent. */
  enum Form {
    COMMAND,
    MULTI,
    CALL,
    PCALL
  }

  static Program command(String... words) {
    return new Program(Form.COMMAND, 0, List.of(), List.of(String.join(" ", words)));
  }

  static Program multi(String... lines) {
    return new Program(Form.MULTI, 0, List.of(), List.of(lines));
  }

  /** A script that declares all of its keys. */
  static Program script(String... lines) {
    return new Program(Form.CALL, 0, multi(lines).keys(), List.of(lines));
  }

  Program inDatabase(int number) {
    return new Program(form, number, declared, lines);
  }

  boolean is(String command) {
    return form == Form.COMMAND && lines.getFirst().startsWith(command);
  }

  boolean blocks() {
    Command command =
        form == Form.COMMAND ? SimulatedNode.TABLE.find(argv(words(lines.getFirst()))) : null;
    return command != null && command.has(CommandFlag.BLOCKING);
  }

  static List<String> words(String line) {
    return List.of(line.split(" ", -1));
  }

  /** The keys that its commands may use. */
  List<String> keys() {
    return lines.stream().flatMap(line -> keysOf(words(line))).distinct().toList();
  }

  private static Stream<String> keysOf(List<String> words) {
    return switch (words.getFirst()) {
      case "MGET", "DEL", "EXISTS" -> words.stream().skip(1).filter(key -> !key.startsWith("#"));
      case "MSET" -> IntStream.range(0, words.size() / 2).mapToObj(i -> words.get(2 * i + 1));
      case "RENAME", "BLPOP", "BLMOVE" -> words.stream().skip(1).limit(2);
      default -> words.contains("@") ? KEYS.stream() : keysInTable(words);
    };
  }

  private static Stream<String> keysInTable(List<String> words) {
    byte[][] argv = argv(words);
    Command command = SimulatedNode.TABLE.find(argv);
    int[] indexes = command == null ? null : command.keyIndexes(argv);
    return indexes == null || indexes.length == 0
        ? words.stream().skip(1).limit(1)
        : IntStream.of(indexes).mapToObj(words::get);
  }

  /** The requests that show the state of its keys. */
  Stream<Program> finalReads() {
    return keys().stream()
        .filter(key -> !key.startsWith(KeyspaceModel.TIMED_PREFIX))
        .map(key ->
            command(is("RPUSH") || is("LLEN") || blocks() ? "LLEN" : "GET", key)
                .inDatabase(database));
  }

  BatchItem toItem(List<BatchItem.Watched> watched) {
    if (form == Form.COMMAND) {
      return new BatchItem.Single(argv(words(lines.getFirst())));
    }
    if (form == Form.MULTI) {
      return new BatchItem.Transaction(
          watched, lines.stream().map(line -> argv(words(line))).toList());
    }
    String source = form == Form.CALL ? SCRIPT : SCRIPT.replace(".call", ".pcall");
    List<String> words = new ArrayList<>(List.of("EVAL", source, String.valueOf(declared.size())));
    words.addAll(declared);
    words.addAll(lines);
    return new BatchItem.Single(argv(words));
  }

  private static byte[][] argv(List<String> words) {
    return words.stream()
        .map(word ->
            word.startsWith("#")
                ? new byte[Integer.parseInt(word.substring(1))]
                : Ascii.bytes(word))
        .toArray(byte[][]::new);
  }

  @Override
  public String toString() {
    return (database == 0 ? "" : "database " + database + " ")
        + (form == Form.COMMAND ? lines.getFirst() : form + " " + declared + " " + lines);
  }
}
