package io.flotilla.chaos.console;

import io.flotilla.testing.launch.Listener;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Takes the manual's screenshot: a cluster under load that has lost a node and is moving slots. */
@Command(name = "screenshot", description = "Regenerate docs/console.png.")
final class ConsoleScreenshot implements Callable<Integer> {
  private static final Path FILE = Path.of("docs/console.png");
  private static final int WIDTH = 1280;

  /** Withholds all further responses from the page, so that it stays as it is. */
  private static final String FREEZE =
      "(window.Response.prototype.json = () => new Promise(() => {}))";

  @Option(
      names = "--warm-up",
      paramLabel = "S",
      description =
          "Seconds of load before the first event. The default, ${DEFAULT-VALUE}, is the span of"
              + " the charts, so that they do not show the nodes' cold start.")
  private int warmUpSeconds = 900;

  @Override
  public Integer call() throws IOException, InterruptedException, ExecutionException {
    Path directory = ConsoleTool.scratchDirectory();
    try (ZonedCluster cluster =
        new ZonedCluster(directory, 6, "eu-west-1a", "eu-west-1b", "eu-west-1c")) {
      cluster.awaitHealthy();
      try (SessionLoad load = new SessionLoad(cluster.port(1, Listener.CLIENT));
          Browser browser = new Browser(directory.resolve("browser"))) {
        load.start();
        System.out.printf("The keys are written; warming up for %d s%n", warmUpSeconds);
        ConsoleTool.pause(Duration.ofSeconds(warmUpSeconds));
        capture(cluster, browser);
        System.out.printf("Wrote %s (%d KiB); %s%n", FILE, Files.size(FILE) >> 10, load.summary());
      }
    }
    return 0;
  }

  private static void capture(ZonedCluster cluster, Browser browser)
      throws IOException, InterruptedException, ExecutionException {
    browser.prefer("light");
    browser.logIn(cluster.consoleUrl(1));
    cluster.run("backup", "backup.rdb");
    cluster.run("slots", "move", "8192-8999", "--to", "0");
    ConsoleTool.pause(Duration.ofSeconds(30));
    cluster.kill(3);
    // Until the failover has left the load panel's last minute.
    ConsoleTool.pause(Duration.ofSeconds(80));
    // The CLI must not delay the wait below, because the move may take only a few seconds.
    Future<?> move =
        CompletableFuture.runAsync(() -> cluster.run("slots", "move", "10000-15999", "--to", "1"));
    Duration unused =
        browser.awaitTrue("document.querySelector('progress')?.position > 0 && " + FREEZE);
    browser.screenshot(FILE, WIDTH);
    move.get();
  }
}
