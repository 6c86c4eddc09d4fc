package io.flotilla.node;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.raft.Halt;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Path;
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
 * What a JVM does while it learns for the start-up cache (bin/lib/aot.sh): a whole cluster of three
 * nodes in one process, formed, put under a {@link TrainingLoad}, and stopped.
 *
 * <pre>
 *   java -XX:AOTCacheOutput=FILE … io.flotilla.node.TrainingRun DIRECTORY [COMMAND …]
 * </pre>
 *
 * <p>The cache that the JVM writes at its end holds the classes that were used, already linked, and
 * the profiles of the methods that ran hot; so a node finds both what it needs to start and what
 * the compilers need to be soon at full speed. Three nodes in one JVM, because that costs a third
 * of three JVMs and passes through the same code. The COMMAND is run against a node's admin port
 * (its address is added as the last argument): it is the command line's own training.
 *
 * <p>Nothing of it is left behind but the directory, which is the caller's. It ends by itself,
 * whatever happens: a build must not hang on it.
 */
public final class TrainingRun {
  private static final int NODES = 3;

  /** Client, raft, peer, admin, http. */
  private static final List<String> LISTENERS = List.of("client", "raft", "peer", "admin", "http");

  private static final int CLIENT = 0;
  private static final int ADMIN = 3;

  /** A machine on which it takes longer does without a cache. */
  private static final int SECONDS_MAX = 120;

  private TrainingRun() {}

  /** Runs the training; exit code 0 if all of it was done. */
  public static void main(String[] arguments) throws InterruptedException {
    Thread limit =
        Thread.ofPlatform()
            .daemon()
            .unstarted(() -> {
              try {
                TimeUnit.SECONDS.sleep(SECONDS_MAX);
                System.err.println("training: not done after " + SECONDS_MAX + " s");
                Runtime.getRuntime().halt(ExitCode.HALTED.code);
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              }
            });
    limit.start();
    try {
      run(Path.of(arguments[0]), Arrays.asList(arguments).subList(1, arguments.length));
      System.exit(ExitCode.STOPPED.code);
    } catch (IOException | ConfigException | ExecutionException | RuntimeException e) {
      System.err.println("training: " + e);
      // Without the cache, which would be one of a cluster that does not work.
      Runtime.getRuntime().halt(ExitCode.HALTED.code);
    }
  }

  private static void run(Path directory, List<String> command)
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
      List<Callable<Integer>> loads = new ArrayList<>();
      for (int[] port : ports) {
        loads.add(() -> TrainingLoad.run(port[CLIENT]));
      }
      int served = all(threads, loads).stream().mapToInt(i -> i).sum();
      int exitCode = trained.get();
      System.out.println(
          "training: " + served + " replies; the command line ended with " + exitCode);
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

  /** Ports that were free a moment ago, all held at once, so that none comes twice. */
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
