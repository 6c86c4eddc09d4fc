package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import java.util.concurrent.Callable;
import picocli.AutoComplete;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code flotilla completion}: prints a shell completion script. */
@Command(
    name = "completion",
    description = {
      "Print a shell completion script.",
      "Add to ~/.bashrc or ~/.zshrc:  source <(flotilla completion bash)"
    })
public final class CompletionCommand implements Callable<Integer> {
  /** Supported shells. */
  enum Shell {
    bash,
    zsh
  }

  private final CliContext context;

  @Parameters(
      index = "0",
      paramLabel = "bash|zsh",
      description = "Shell to generate the script for.")
  private Shell shell = Shell.bash;

  @Spec private CommandSpec spec = CommandSpec.create();

  public CompletionCommand(CliContext context) {
    this.context = context;
  }

  @Override
  public Integer call() {
    if (shell == Shell.zsh) {
      context.out().println("autoload -Uz compinit bashcompinit && compinit && bashcompinit");
    }
    context.out().print(AutoComplete.bash("flotilla", spec.root().commandLine()));
    context.out().flush();
    return ExitCode.OK.number();
  }
}
