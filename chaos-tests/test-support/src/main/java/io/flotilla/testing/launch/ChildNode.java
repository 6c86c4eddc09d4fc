package io.flotilla.testing.launch;

import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A node that runs as a child of this process, from a settings file that each start rewrites.
 *
 * <p>One thread at a time configures and starts the node. Any thread may inspect or stop it.
 */
public final class ChildNode {
  private static final Duration THREAD_DUMP_TIME = Duration.ofSeconds(2);

  private final LaunchedCluster cluster;
  private final int number;
  private final String name;
  private final Path home;
  private final Supplier<Map<String, String>> membership;
  private final Map<Listener, Integer> advertised = new ConcurrentHashMap<>();
  private Path dataDirectory;
  private Path workingDirectory;
  private String extraYaml = "";
  private List<String> commandPrefix = List.of();
  private volatile @Nullable Process process;
  private volatile boolean exitIsExpected;

  ChildNode(LaunchedCluster cluster, int number, Supplier<Map<String, String>> membership) {
    this.cluster = cluster;
    this.number = number;
    this.membership = membership;
    name = LaunchedCluster.nameOf(number);
    home = cluster.directory().resolve(name);
    dataDirectory = home.resolve("data");
    workingDirectory = home;
  }

  Path home() {
    return home;
  }

  public void setDataDirectory(Path directory) {
    dataDirectory = directory;
  }

  /** Sets the base of relative paths in settings and JVM flags. The default is the node's home. */
  public void setWorkingDirectory(Path directory) {
    workingDirectory = directory;
  }

  /** Sets text to append to the settings file. */
  public void setExtraYaml(String yaml) {
    extraYaml = yaml;
  }

  /** Sets a program that replaces itself with the node, such as {@code setsid}. */
  public void setCommandPrefix(List<String> prefix) {
    commandPrefix = List.copyOf(prefix);
  }

  /** Makes other nodes reach a listener at this port, such as that of a relay. */
  public void advertise(Listener listener, int port) {
    advertised.put(listener, port);
  }

  public int advertisedPort(Listener listener) {
    return advertised.getOrDefault(listener, cluster.port(number, listener));
  }

  /** Starts the node with additional environment variables, without waiting for it. */
  public void start(Map<String, String> environment) {
    Path file = workingDirectory.resolve(name + ".yaml");
    try {
      Files.createDirectories(home);
      Files.writeString(file, yaml());
    } catch (IOException e) {
      throw new LaunchException("cannot write " + file, e);
    }
    ProcessBuilder command =
        cluster.command("node", "--config", file.toString()).directory(workingDirectory.toFile());
    command.command().addAll(0, commandPrefix);
    command.environment().putAll(environment);
    process = Launcher.start(command, home.resolve("node.log"));
    exitIsExpected = false;
  }

  private String yaml() {
    Map<String, String> settings = new TreeMap<>(membership.get());
    settings.put("node.name", name);
    settings.put("node.directory", "'" + dataDirectory.toString().replace("'", "''") + "'");
    for (Listener listener : Listener.values()) {
      if (listener != Listener.PLAIN || cluster.hasPlainPorts()) {
        settings.put("listen." + listener.key(), cluster.address(number, listener));
      }
    }
    advertised.forEach(
        (listener, port) -> settings.put("advertise." + listener.key(), "127.0.0.1:" + port));
    settings.putAll(cluster.settings);
    StringBuilder yaml = new StringBuilder();
    settings.forEach((key, value) -> yaml.append(key).append(": ").append(value).append('\n'));
    return yaml.append(extraYaml).toString();
  }

  /** Returns the process of the latest start. */
  public Process process() {
    Process latest = process;
    if (latest == null) {
      throw new LaunchException(name + " was never started");
    }
    return latest;
  }

  public boolean isRunning() {
    return process != null && process().isAlive();
  }

  /** Returns the exit code, unless the node is running or was never started. */
  public Optional<Integer> exitCode() {
    return Optional.ofNullable(process).filter(latest -> !latest.isAlive()).map(Process::exitValue);
  }

  void requireNoUnexpectedExit() {
    Optional<Integer> code = exitCode();
    if (code.isPresent() && !exitIsExpected) {
      throw new LaunchException(
          name
              + " exited with code "
              + code.get()
              + "; log: "
              + Launcher.read(home.resolve("node.log")));
    }
  }

  /** Sends SIGKILL if the node is running, and waits until it has exited. */
  public void kill() {
    sendKill();
    if (isRunning()) {
      awaitExit(process());
    }
  }

  void sendKill() {
    exitIsExpected = true;
    if (isRunning()) {
      process().destroyForcibly();
    }
  }

  /** Sends SIGTERM. The result waits for the exit code. */
  public IntSupplier terminate() {
    Process stopping = process();
    exitIsExpected = true;
    stopping.destroy();
    return () -> awaitExit(stopping);
  }

  private int awaitExit(Process stopping) {
    if (!Processes.waitFor(stopping, TestTimeouts.WAIT)) {
      signal("QUIT");
      Processes.waitFor(stopping, THREAD_DUMP_TIME);
      throw new LaunchException(name + " did not exit; see its log in " + home);
    }
    return stopping.exitValue();
  }

  /** Sends a signal, such as STOP or CONT, if the node is running. */
  public void signal(String signal) {
    if (isRunning()) {
      Launcher.run(
          new ProcessBuilder("kill", "-" + signal, Long.toString(process().pid())),
          TestTimeouts.WAIT);
    }
  }
}
