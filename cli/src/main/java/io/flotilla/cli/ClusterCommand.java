package io.flotilla.cli;

import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;

/** A command to a running cluster: the options that say where it is, and how to answer. */
abstract class ClusterCommand implements Callable<Integer> {
  final Context context;
  @Mixin ConnectionOptions connection = new ConnectionOptions();
  @Mixin OutputOptions output = new OutputOptions();

  ClusterCommand(Context context) {
    this.context = context;
  }
}
