package io.flotilla.chaos.cluster;

import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A real redis-server in cluster mode that owns all slots. Serves as the reference for validating
 * the harness.
 */
public final class RedisServer implements AutoCloseable {
  private final RedisProcess process;

  private RedisServer(RedisProcess process) {
    this.process = process;
    process.serveAllSlots();
  }

  public static boolean isInstalled() {
    return RedisProcess.isInstalled();
  }

  /** Starts a server in this directory with additional redis-server options. */
  public static RedisServer start(Path directory, String... options) throws IOException {
    List<String> all = new ArrayList<>(List.of("--cluster-enabled", "yes"));
    all.addAll(List.of(options));
    return new RedisServer(RedisProcess.start(directory, all.toArray(String[]::new)));
  }

  /** Starts a server that loads this directory's dump.rdb without modifying it. */
  public static RedisServer onDump(Path directory) throws IOException {
    return start(directory, "--cluster-require-full-coverage", "no");
  }

  public InetSocketAddress address() {
    return InetSocketAddress.createUnresolved("127.0.0.1", process.port());
  }

  /** Sends SIGKILL and restarts from the files on disk. */
  public void killAndRestart() {
    process.restart();
    process.serveAllSlots();
  }

  @Override
  public void close() {
    process.close();
  }
}
