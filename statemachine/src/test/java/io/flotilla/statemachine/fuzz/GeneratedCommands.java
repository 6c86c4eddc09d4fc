package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.transcripts.ServerVersion;
import java.util.Random;
import java.util.function.Supplier;

/** The fuzzer's commands, for properties in other packages. */
public final class GeneratedCommands {
  private static final Grammar GRAMMAR = Grammar.read(ServerVersion.TARGET);

  private GeneratedCommands() {}

  /** Returns a source that prefers one or two command groups. All keys begin with {@code {k}}. */
  public static Supplier<byte[][]> of(CommandTable table, Random random) {
    Generator.CommandSource source =
        new Generator(GRAMMAR, GRAMMAR.names(), new CommandFilter(table, ServerVersion.TARGET))
            .source(random, new ArgumentGenerator(random));
    return () -> source.lines().getLast().argv();
  }
}
