package io.flotilla.bench;

import io.flotilla.bench.server.FlotillaTarget;
import picocli.CommandLine.Option;

/** The option that turns local reads on for a whole benchmark. */
final class LocalReadsOption {
  @Option(
      names = "--local-reads",
      paramLabel = "MODE",
      description = "This build's flotilla-local-reads. Default: ${DEFAULT-VALUE}.")
  private String mode = "off";

  void apply(FlotillaTarget cluster, Report report) {
    cluster.setLocalReads(mode);
    report.flag("local reads", mode);
  }
}
