package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.output.OutputOptions;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;

/**
 * Base class for commands that connect to a running cluster. Provides the connection and output
 * options.
 */
abstract class ClusterCommand implements Callable<Integer> {
  final CliContext context;
  @Mixin ConnectionOptions connection = new ConnectionOptions();
  @Mixin OutputOptions output = new OutputOptions();

  ClusterCommand(CliContext context) {
    this.context = context;
  }
}
