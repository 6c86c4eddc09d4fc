package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.transcripts.Transcript;
import io.flotilla.statemachine.transcripts.TranscriptFiles;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.IntUnaryOperator;
import java.util.stream.Stream;

/** Sequences of valid shard commands from the transcripts and the fuzzer. */
public final class SampleCommands {
  private static final int FUZZED_SEQUENCES = 40;
  private static final int FUZZED_COMMANDS = 250;

  private SampleCommands() {}

  /** Each sequence starts on an empty keyspace. The scale selects how many of them run. */
  public static List<List<byte[][]>> of(CommandTable table, Random random, IntUnaryOperator scale) {
    List<List<byte[][]>> transcripts = new ArrayList<>();
    TranscriptFiles.containing("")
        .forEach(file -> transcripts.add(Transcript.read(file).commandLines()));
    Collections.shuffle(transcripts, random);
    Stream<List<byte[][]>> fuzzed =
        Stream.generate(
                () -> Stream.generate(GeneratedCommands.of(table, random)).limit(FUZZED_COMMANDS))
            .map(Stream::toList);
    return Stream.concat(
            transcripts.stream().limit(scale.applyAsInt(transcripts.size())),
            fuzzed.limit(scale.applyAsInt(FUZZED_SEQUENCES)))
        .map(commands -> commands.stream().filter(argv -> isValid(table, argv)).toList())
        .toList();
  }

  /** Omits the commands that reveal whether a stopped EVAL has cached its script. */
  private static boolean isValid(CommandTable table, byte[][] argv) {
    Command command = table.find(argv);
    return command != null
        && command.acceptsCount(argv.length)
        && !command.fullName().matches("evalsha.*|script\\|exists")
        && (command.body() instanceof Command.Body.Write
            || command.body() instanceof Command.Body.Read);
  }
}
