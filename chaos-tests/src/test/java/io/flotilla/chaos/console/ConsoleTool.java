package io.flotilla.chaos.console;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ScopeType;

/** Entry point of {@code bin/console-dev}. */
@Command(
    name = "console-dev",
    mixinStandardHelpOptions = true,
    scope = ScopeType.INHERIT,
    subcommands = {ConsoleFigures.class, ConsoleScreenshot.class})
public final class ConsoleTool {
  private ConsoleTool() {}

  /** Returns a new directory inside the one that the script removes afterward. */
  static Path scratchDirectory() throws IOException {
    return Files.createTempDirectory("console-").toRealPath();
  }

  /** Lets real time pass, which these tools measure and show. */
  static void pause(Duration duration) throws InterruptedException {
    boolean unused = new CountDownLatch(1).await(duration.toNanos(), TimeUnit.NANOSECONDS);
  }

  public static void main(String[] arguments) {
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(() ->
                ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly)));
    System.exit(new CommandLine(new ConsoleTool()).execute(arguments));
  }
}
