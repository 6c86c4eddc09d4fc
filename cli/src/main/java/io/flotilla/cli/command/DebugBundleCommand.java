package io.flotilla.cli.command;

import io.flotilla.cli.bundle.DebugBundle;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.PendingFile;
import io.flotilla.cli.output.TerminalText;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code flotilla debug-bundle}. */
@Command(
    name = "debug-bundle",
    description = {
      "Collect diagnostics from all nodes into a zip file for a bug report.",
      "The file contains each node's status, settings, metrics, thread dump and recent log"
          + " lines, but no keys, values, passwords or tokens. The cluster needs no quorum.",
      "Exits with 0 if at least one node responded, and lists whatever is missing."
    })
public final class DebugBundleCommand extends ClusterCommand {
  /** Longer than usual, because the nodes may be overloaded. */
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  @Parameters(
      index = "0",
      paramLabel = "FILE",
      description = "Output file, for example debug.zip, or - for standard output.")
  private Path file = Path.of("-");

  @Option(names = "--overwrite", description = "Replace FILE if it exists.")
  private boolean overwrite;

  public DebugBundleCommand(CliContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    if (file.toString().equals("-")) {
      DebugBundle bundle = collect();
      try (OutputStream out = new FileOutputStream(FileDescriptor.out)) {
        bundle.writeTo(out);
      } catch (IOException e) {
        throw new CliException(
            ExitCode.LOCAL_FAILURE,
            "file",
            "Cannot write to standard output: "
                + PendingFile.describe(e)
                + ". Name a file instead.",
            e);
      }
      return report(bundle, "standard output", context.err());
    }
    try (PendingFile zip = new PendingFile(context.workingDirectory().resolve(file), overwrite)) {
      DebugBundle bundle = collect();
      zip.write(bundle::writeTo);
      zip.commit();
      return report(bundle, file.toString(), context.out());
    }
  }

  private DebugBundle collect() {
    return DebugBundle.collect(
        connection.endpoints(context), endpoint -> connection.open(context, endpoint, TIMEOUT));
  }

  private int report(DebugBundle bundle, String destination, PrintWriter to) {
    if (output.json()) {
      to.println(bundle.summary().put("file", file.toString()).toPrettyString());
    } else {
      int nodes = bundle.nodeCount();
      to.println(
          "Wrote the diagnostics of "
              + (nodes == 1 ? "1 node" : nodes + " nodes")
              + " to "
              + destination
              + ".");
      if (!bundle.problems().isEmpty()) {
        to.println("Missing from the bundle:");
        bundle.problems().forEach(line -> to.println("  " + TerminalText.line(line)));
      }
      to.println("It contains addresses, paths and names. Review it before you share it.");
    }
    to.flush();
    return ExitCode.OK.number();
  }
}
