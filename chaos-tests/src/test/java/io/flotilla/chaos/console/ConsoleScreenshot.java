package io.flotilla.chaos.console;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.exceptions.JedisException;

/** Takes the README's screenshot: a cluster under load that has lost a node and is moving slots. */
@Command(name = "screenshot", description = "Regenerate docs/console.png.")
final class ConsoleScreenshot implements Callable<Integer> {
  private static final Path FILE = Path.of("docs/console.png");
  private static final int WIDTH = 1280;
  private static final int CLIENTS = 4;
  private static final int KEYS = 50_000;
  private static final String VALUE = "v".repeat(1000);

  /** Withholds all further responses from the page, so that it stays as it is. */
  private static final String FREEZE =
      "(window.Response.prototype.json = () => new Promise(() => {}))";

  @Override
  public Integer call() throws IOException, InterruptedException, ExecutionException {
    Path directory = ConsoleTool.scratchDirectory();
    try (ZonedCluster cluster =
            new ZonedCluster(directory, 6, "eu-west-1a", "eu-west-1b", "eu-west-1c");
        Browser browser = new Browser(directory.resolve("browser"));
        ExecutorService clients = Executors.newCachedThreadPool()) {
      try {
        cluster.awaitHealthy();
        for (int i = 0; i < CLIENTS; i++) {
          int client = i;
          clients.execute(() -> sendCommands(cluster, client));
        }
        browser.prefer("light");
        browser.logIn(cluster.consoleUrl(1));
        ConsoleTool.pause(Duration.ofSeconds(60));
        cluster.run("backup", "backup.rdb");
        cluster.run("slots", "move", "8192-8999", "--to", "0");
        ConsoleTool.pause(Duration.ofSeconds(30));
        cluster.kill(3);
        ConsoleTool.pause(Duration.ofSeconds(30));
        // The CLI must not delay the wait below, because the move may take only a second.
        Future<?> move =
            clients.submit(() -> cluster.run("slots", "move", "10000-15999", "--to", "1"));
        Duration unused =
            browser.awaitTrue("document.querySelector('progress')?.position > 0 && " + FREEZE);
        browser.screenshot(FILE, WIDTH);
        move.get();
        System.out.printf("Wrote %s (%d KiB)%n", FILE, Files.size(FILE) >> 10);
      } finally {
        clients.shutdownNow();
      }
    }
    return 0;
  }

  /** Writes and reads keys at a rate that rises and falls, until interrupted. */
  private static void sendCommands(ZonedCluster cluster, int number) {
    try (RedisClusterClient client =
        RedisClusterClient.create(new HostAndPort("127.0.0.1", cluster.port(1, "CLIENT")))) {
      for (long i = number; !Thread.currentThread().isInterrupted(); i += CLIENTS) {
        try {
          client.set("key:" + i % KEYS, VALUE);
          client.get("key:" + i * 7 % KEYS);
        } catch (JedisException e) {
          System.err.println("A command failed, as expected during a failover: " + e);
        }
        LockSupport.parkNanos((long) (3e6 + 2e6 * Math.sin(System.nanoTime() / 1e10)));
      }
    }
  }
}
