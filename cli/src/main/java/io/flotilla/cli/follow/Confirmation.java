package io.flotilla.cli.follow;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/** The operator's signal that writes may stop, which a cut-over awaits after its comparison. */
public abstract sealed class Confirmation {
  /** Confirms at once. */
  public static final Confirmation NONE = new Immediate();

  /** Confirms when this input has a line with "yes". */
  public static Confirmation prompt(InputStream in) {
    return new Prompt(in);
  }

  /** Confirms when this shell command exits with 0. */
  public static Confirmation command(String command, Path directory) {
    return new ShellCommand(command, directory);
  }

  /**
   * Returns once the cut-over is confirmed. There is no timeout.
   *
   * @param step runs repeatedly meanwhile, on the calling thread; it must pace itself
   * @throws CliException if the cut-over is canceled
   */
  abstract void await(FollowProgress progress, Runnable step);

  private static CliException canceled(String cause) {
    return new CliException(
        ExitCode.PARTIALLY_APPLIED,
        "not-confirmed",
        "The cut-over was canceled, because "
            + cause
            + ". Writes were not stopped: keep the clients where they are, and run the command again.");
  }

  private static final class Immediate extends Confirmation {
    @Override
    void await(FollowProgress progress, Runnable step) {}
  }

  private static final class Prompt extends Confirmation {
    private final BufferedReader in;

    Prompt(InputStream in) {
      this.in = new BufferedReader(new InputStreamReader(in, UTF_8));
    }

    @Override
    void await(FollowProgress progress, Runnable step) {
      progress.setPrompting(true);
      try {
        String answer;
        do {
          progress.event("Type yes to cut over now, or no to cancel.");
          answer = readLine(step).replace("\ufeff", "").strip().toLowerCase(Locale.ROOT);
        } while (!answer.matches("y|yes|n|no"));
        if (answer.startsWith("n")) {
          throw canceled("the answer was no");
        }
      } finally {
        progress.setPrompting(false);
      }
    }

    private String readLine(Runnable step) {
      FutureTask<String> line =
          new FutureTask<>(() -> {
            String text = in.readLine();
            if (text == null) {
              throw new IOException("end of input; in a script, use --confirm-command");
            }
            return text;
          });
      Thread.ofPlatform().name("confirmation").daemon().start(line);
      while (!line.isDone()) {
        step.run();
      }
      if (line.state() == Future.State.FAILED) {
        throw canceled("no answer could be read (" + line.exceptionNow().getMessage() + ")");
      }
      return line.resultNow();
    }
  }

  private static final class ShellCommand extends Confirmation {
    private final ProcessBuilder shell;

    ShellCommand(String command, Path directory) {
      this.shell =
          new ProcessBuilder("/bin/sh", "-c", "exec /bin/sh -c \"$0\" >&2", command)
              .directory(directory.toFile())
              .redirectInput(new File("/dev/null"))
              .redirectOutput(Redirect.DISCARD) // Standard output is reserved for the report.
              .redirectError(Redirect.INHERIT);
    }

    @Override
    void await(FollowProgress progress, Runnable step) {
      progress.event("Waiting for --confirm-command to exit.");
      Process process = start();
      // A command that outlived the cut-over could still stop the application.
      Runtime.getRuntime().addShutdownHook(new Thread(() -> terminate(process), "end-command"));
      progress.setPrompting(true);
      try {
        while (process.isAlive()) {
          step.run();
        }
      } finally {
        progress.setPrompting(false);
        terminate(process);
      }
      if (process.exitValue() != 0) {
        throw canceled("--confirm-command exited with " + process.exitValue());
      }
    }

    private Process start() {
      try {
        return shell.start();
      } catch (IOException e) {
        throw canceled("--confirm-command could not be started (" + e.getMessage() + ")");
      }
    }

    private static void terminate(Process process) {
      if (process.isAlive()) {
        List<ProcessHandle> descendants = process.descendants().toList();
        process.destroy(); // First, or the shell would continue with its next command.
        descendants.forEach(ProcessHandle::destroy);
      }
    }
  }
}
