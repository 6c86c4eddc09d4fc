package io.flotilla.conformance;

import io.flotilla.testing.TestPorts;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A Flotilla cluster started with {@code flotilla up} and removed on close.
 *
 * <p>The suite's client does not follow MOVED, so with one shard it connects to the leader. With
 * several shards it is patched to follow redirects and starts at any leader. Leaders must not
 * change, so the election timeout is longer than a busy host can stall a leader. In plain mode the
 * suite connects to a follower, so that every command is forwarded. With several shards, that node
 * may lead another shard.
 */
final class ClusterUnderTest implements ServerUnderTest {

  private static final Duration TIMEOUT = Duration.ofMinutes(3);

  /**
   * The election timeout exceeds any observed pause, so that the shard keeps its leader for the
   * whole run.
   */
  private static final List<String> SETTINGS =
      List.of(
          "client.debug-command=local",
          "raft.election-min-millis=4000",
          "raft.election-max-millis=5000");

  private static final int HTTP_OFFSET = 400;

  private static final Pattern COORDINATED =
      Pattern.compile("(?m)^flotilla_transactions_(?:committed|validated_reads)_total\\S* (\\S+)$");

  private final Path directory;
  private final Mode mode;
  private final int nodes;
  private final int firstPort;

  /** Shutdown hook that stops the nodes, which would otherwise outlive this process. */
  private final Thread shutdownHook = new Thread(this::stop, "stop-cluster");

  private ClusterUnderTest(Path directory, Mode mode, int nodes) {
    this.directory = directory;
    this.nodes = nodes;
    this.mode = mode;
    this.firstPort = mode == Mode.PLAIN ? TestPorts.plainCluster(nodes) : TestPorts.cluster(nodes);
    Runtime.getRuntime().addShutdownHook(shutdownHook);
  }

  static ClusterUnderTest start(Path work, Mode mode, int nodes, int shards) {
    try {
      Files.createDirectories(work);
      ClusterUnderTest cluster =
          new ClusterUnderTest(Files.createTempDirectory(work, "cluster-"), mode, nodes);
      cluster.up(shards);
      return cluster;
    } catch (IOException e) {
      throw new ConformanceException("cannot create the cluster directory: " + e, e);
    }
  }

  private void up(int shards) {
    List<String> args = new ArrayList<>(List.of("up", "--shards", Integer.toString(shards)));
    args.addAll(List.of("--nodes", Integer.toString(nodes)));
    args.addAll(List.of("--port", Integer.toString(firstPort)));
    args.addAll(List.of("--timeout", TIMEOUT.toSeconds() + "s"));
    if (mode == Mode.PLAIN) {
      args.add("--plain");
    }
    for (String setting : SETTINGS) {
      args.addAll(List.of("--set", setting));
    }
    try {
      flotilla(args);
    } catch (ConformanceException e) {
      close();
      throw e;
    }
  }

  private void flotilla(List<String> args) {
    String launcher = System.getProperty("flotilla.launcher", "");
    if (launcher.isEmpty()) {
      throw new ConformanceException(
          "cannot find bin/flotilla; run the suite with bin/conformance");
    }
    List<String> command = new ArrayList<>(List.of(launcher));
    command.addAll(args);
    try {
      Path output = directory.resolve("flotilla.out");
      ProcessBuilder builder =
          new ProcessBuilder(command)
              .directory(directory.toFile())
              .redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")))
              .redirectErrorStream(true)
              .redirectOutput(output.toFile());
      builder.environment().put("FLOTILLA_DIR", ".flotilla");
      Process process = builder.start();
      if (!process.waitFor(TIMEOUT.plusSeconds(30).toMillis(), TimeUnit.MILLISECONDS)) {
        process.destroyForcibly();
        throw new ConformanceException("flotilla " + args.getFirst() + " timed out");
      }
      if (process.exitValue() != 0) {
        throw new ConformanceException(
            "flotilla " + args.getFirst() + ": " + Files.readString(output));
      }
    } catch (IOException e) {
      throw new ConformanceException("cannot run flotilla: " + e, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new ConformanceException("interrupted", e);
    }
  }

  @Override
  public Endpoint endpoint() {
    Endpoint leader = leader();
    if (mode == Mode.CLUSTER) {
      return leader;
    }
    int follower = (leader.port() - firstPort + 1) % nodes;
    return new Endpoint(leader.host(), firstPort + TestPorts.PLAIN_OFFSET + follower);
  }

  /**
   * Returns the leader for the key of the suite's pipelining test, which bypasses the suite's
   * client and so cannot follow redirects.
   */
  private Endpoint leader() {
    List<String> replies = new ArrayList<>();
    for (int node = 0; node < nodes; node++) {
      Endpoint endpoint = new Endpoint("127.0.0.1", firstPort + node);
      String reply = endpoint.call("DEL k1");
      if (reply.startsWith(":")) {
        return endpoint;
      }
      replies.add(endpoint.port() + ": " + reply);
    }
    throw new ConformanceException("no node accepts writes: " + replies);
  }

  @Override
  public long coordinatedRequests() {
    long sum = 0;
    for (int node = 0; mode == Mode.PLAIN && node < nodes; node++) {
      URI uri = URI.create("http://127.0.0.1:" + (firstPort + HTTP_OFFSET + node) + "/metrics");
      try (InputStream in = uri.toURL().openStream()) {
        sum +=
            COORDINATED
                .matcher(new String(in.readAllBytes(), StandardCharsets.UTF_8))
                .results()
                .mapToLong(match -> (long) Double.parseDouble(match.group(1)))
                .sum();
      } catch (IOException e) {
        throw new ConformanceException("cannot read " + uri + ": " + e, e);
      }
    }
    return sum;
  }

  @Override
  public void close() {
    Runtime.getRuntime().removeShutdownHook(shutdownHook);
    stop();
  }

  private void stop() {
    if (Files.exists(directory.resolve(".flotilla/cluster.json"))) {
      flotilla(List.of("down", "--force"));
    }
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    } catch (IOException e) {
      System.err.println("conformance: " + directory + " could not be removed: " + e);
    }
  }
}
