package io.flotilla.node.training;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.raft.Halt;
import io.flotilla.node.server.NodeExitCode;
import io.flotilla.node.server.RunningNode;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Training run for the AOT startup cache (bin/lib/aot.sh): bootstraps a three-node cluster in one
 * process, runs a {@link AotTrainingLoad} against it, and stops it.
 *
 * <pre>
 *   java -XX:AOTCacheOutput=FILE … io.flotilla.node.training.AotTrainingRun DIRECTORY LIMIT_SECONDS [COMMAND …]
 * </pre>
 *
 * <p>The cache that the JVM writes on exit contains the used classes, already linked, and the
 * profiles of hot methods, so a node starts quickly and reaches full speed soon. The three nodes
 * share one JVM because that costs a third as much as three JVMs and exercises the same code.
 * COMMAND is the CLI's own training; it is run with a node's admin address appended as the last
 * argument.
 *
 * <p>The run leaves nothing behind except the directory, which the caller owns. It always
 * terminates, so that it cannot hang a build.
 */
public final class AotTrainingRun {
  private static final int NODES = 3;

  private static final List<String> LISTENERS =
      List.of("client", "raft", "peer", "admin", "http", "plain");

  private static final int CLIENT = 0;
  private static final int ADMIN = 3;
  private static final int PLAIN = 5;

  /**
   * Long enough for C2 to reach the code that runs once per entry; only its profiles are stored.
   */
  private static final Duration LOAD = Duration.ofSeconds(10);

  private AotTrainingRun() {}

  /** Runs the training; exits with code 0 if it completed. */
  public static void main(String[] arguments) throws InterruptedException {
    int limitSeconds = Integer.parseInt(arguments[1]);
    Thread limit =
        Thread.ofPlatform()
            .daemon()
            .unstarted(() -> {
              try {
                TimeUnit.SECONDS.sleep(limitSeconds);
                System.err.println("AOT training: not done after " + limitSeconds + " s");
                Runtime.getRuntime().halt(NodeExitCode.HALTED.code);
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              }
            });
    limit.start();
    try {
      run(Path.of(arguments[0]), Arrays.asList(arguments).subList(2, arguments.length), LOAD);
      System.exit(NodeExitCode.STOPPED.code);
    } catch (IOException | ConfigException | ExecutionException | RuntimeException e) {
      System.err.println("AOT training: " + e);
      // Halt without writing the cache, which would reflect a broken cluster.
      Runtime.getRuntime().halt(NodeExitCode.HALTED.code);
    }
  }

  /** Returns the outcome of each node's workload. */
  static List<AotTrainingLoad.Outcome> run(Path directory, List<String> command, Duration load)
      throws IOException, ConfigException, ExecutionException, InterruptedException {
    int[][] ports = freePorts();
    List<NodeConfig> configs = new ArrayList<>();
    for (int n = 0; n < NODES; n++) {
      configs.add(NodeConfig.parse("training", yaml(directory, ports, n)));
    }
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      List<Callable<RunningNode>> starts = new ArrayList<>();
      for (NodeConfig config : configs) {
        starts.add(() -> RunningNode.start(config, Halt.ofProcess()));
      }
      List<RunningNode> nodes = all(threads, starts);
      Future<Integer> trained =
          threads.submit(() -> command.isEmpty() ? 0 : commandLine(command, ports[0][ADMIN]));
      List<Callable<AotTrainingLoad.Outcome>> loads = new ArrayList<>();
      for (int[] port : ports) {
        loads.add(() -> AotTrainingLoad.run(port[CLIENT], port[PLAIN], load));
      }
      List<AotTrainingLoad.Outcome> outcomes = all(threads, loads);
      int exitCode = trained.get();
      System.out.println("AOT training: " + outcomes + "; the CLI exited with " + exitCode);
      all(
          threads,
          nodes.stream()
              .map(n ->
                  (Callable<Boolean>)
                      () -> {
                        n.close();
                        return true;
                      })
              .toList());
      return outcomes;
    }
  }

  private static <T> List<T> all(ExecutorService threads, List<Callable<T>> tasks)
      throws InterruptedException, ExecutionException {
    List<T> results = new ArrayList<>();
    for (Future<T> done : threads.invokeAll(tasks)) {
      results.add(done.get());
    }
    return results;
  }

  /** Returns ports that were just free. All are held at once so that none is returned twice. */
  private static int[][] freePorts() throws IOException {
    List<ServerSocket> held = new ArrayList<>();
    try {
      int[][] ports = new int[NODES][LISTENERS.size()];
      for (int[] node : ports) {
        for (int i = 0; i < node.length; i++) {
          ServerSocket socket = FreePort.hold();
          held.add(socket);
          node[i] = socket.getLocalPort();
        }
      }
      return ports;
    } finally {
      for (ServerSocket socket : held) {
        socket.close();
      }
    }
  }

  private static String yaml(Path directory, int[][] ports, int node) {
    StringBuilder yaml = new StringBuilder();
    yaml.append("node: {name: t").append(node);
    yaml.append(", directory: '").append(directory.resolve("t" + node)).append("'}\nlisten:\n");
    for (int i = 0; i < LISTENERS.size(); i++) {
      yaml.append("  ").append(LISTENERS.get(i));
      yaml.append(": 127.0.0.1:").append(ports[node][i]).append('\n');
    }
    yaml.append("cluster.shards: ").append(NODES).append('\n');
    yaml.append("cluster.members: [")
        .append(
            IntStream.range(0, NODES)
                .mapToObj(n -> "t" + n + "=127.0.0.1:" + ports[n][ADMIN])
                .collect(Collectors.joining(", ")))
        .append("]\n");
    return yaml.toString();
  }

  private static int commandLine(List<String> command, int adminPort)
      throws IOException, InterruptedException {
    List<String> whole = new ArrayList<>(command);
    whole.add("127.0.0.1:" + adminPort);
    return new ProcessBuilder(whole).inheritIO().start().waitFor();
  }
}
