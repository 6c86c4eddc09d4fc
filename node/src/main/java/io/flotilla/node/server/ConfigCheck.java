package io.flotilla.node.server;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.UnusableDirectoryException;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.NodeTls;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * {@code flotilla node --check}: loads the files that a configuration names, as startup does. It
 * listens on no port and only reads the data directory, so it is safe beside a running node.
 */
public final class ConfigCheck {
  private interface Loader {
    Object load() throws ConfigException;
  }

  private ConfigCheck() {}

  /** Throws an exception that lists the problems that would prevent startup. */
  public static void run(NodeConfig config) throws ConfigException {
    List<String> problems = new ArrayList<>();
    List<Loader> loaders =
        List.of(
            () -> nodeName(config),
            () -> config.secret(ConfigKeys.CLIENT_PASSWORD_FILE) != null,
            () -> config.secret(ConfigKeys.SENTINEL_PASSWORD_FILE) != null,
            () -> ClusterSecret.of(config),
            () -> new NodeTls(config, HeapPlan.ofProcess().pool()));
    for (Loader loader : loaders) {
      try {
        Object unused = loader.load();
      } catch (ConfigException e) {
        problems.add(String.valueOf(e.getMessage()));
      }
    }
    checkDirectory(config, problems);
    checkListenHosts(config, problems);
    if (!problems.isEmpty()) {
      throw new ConfigException(config.source(), problems);
    }
  }

  /**
   * Returns the node's name. Only a new node is refused one with control characters, because a node
   * with data cannot be renamed.
   */
  static String nodeName(NodeConfig config) throws ConfigException {
    String name = config.of(ConfigKeys.NODE_NAME);
    if (name.chars().anyMatch(Character::isISOControl)
        && !DataDirectory.hasIdentity(config.of(ConfigKeys.NODE_DIRECTORY))) {
      throw new ConfigException(
          config.source(),
          List.of(
              ConfigKeys.NODE_NAME + " must not contain line breaks or other control characters"));
    }
    return name;
  }

  private static void checkDirectory(NodeConfig config, List<String> problems) {
    Path directory = config.of(ConfigKeys.NODE_DIRECTORY).toAbsolutePath();
    Path existing = directory;
    while (existing != null && !Files.exists(existing)) {
      existing = existing.getParent();
    }
    if (existing != null && !(Files.isDirectory(existing) && Files.isWritable(existing))) {
      problems.add(
          "%s %s cannot be used: %s is not a directory that user %s can write to"
              .formatted(
                  ConfigKeys.NODE_DIRECTORY, directory, existing, System.getProperty("user.name")));
    } else if (directory.equals(existing)) {
      try {
        DataDirectory.check(directory, config.of(ConfigKeys.NODE_NAME));
      } catch (UnusableDirectoryException e) {
        problems.add(String.valueOf(e.getMessage()));
      } catch (IOException e) {
        problems.add(
            "%s %s cannot be read: %s. Run the check as the node's user"
                .formatted(ConfigKeys.NODE_DIRECTORY, directory, e));
      }
    }
  }

  /** Binds an ephemeral port, because the running node may hold the configured one. */
  private static void checkListenHosts(NodeConfig config, List<String> problems) {
    for (Map.Entry<ConfigKey<?>, HostPort> listener : config.listeners().entrySet()) {
      InetSocketAddress address = listener.getValue().bindAddress();
      try (Socket socket = new Socket()) {
        socket.bind(
            address.isUnresolved() ? address : new InetSocketAddress(address.getAddress(), 0));
      } catch (IOException e) {
        problems.add(
            "%s %s cannot be used: %s. Give an address of this host"
                .formatted(listener.getKey(), listener.getValue(), e.getMessage()));
      }
    }
  }
}
