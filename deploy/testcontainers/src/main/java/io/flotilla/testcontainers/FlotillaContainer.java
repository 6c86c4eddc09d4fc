package io.flotilla.testcontainers;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.dockerjava.api.command.InspectContainerResponse;
import java.io.IOException;
import java.net.URLEncoder;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.images.builder.Transferable;
import org.testcontainers.utility.DockerImageName;

/**
 * A single-node Flotilla cluster that serves plain and cluster clients at mapped ports.
 *
 * <pre>{@code
 * FlotillaContainer flotilla = new FlotillaContainer("flotilla:dev");
 * flotilla.start();
 * String url = flotilla.getRedisUrl();
 * }</pre>
 *
 * <p>{@link #start} returns when every shard serves commands. Call the {@code with} methods before
 * it, and ask for URLs after it.
 */
public final class FlotillaContainer extends GenericContainer<FlotillaContainer> {
  /** The container's port for Redis Cluster clients. */
  public static final int CLUSTER_PORT = 6379;

  /** The container's port for clients that expect one standalone Redis. */
  public static final int PLAIN_PORT = 6380;

  /** The container's port for the console, the metrics and the health checks. */
  public static final int HTTP_PORT = 46379;

  private static final String ADDRESS_FILE = "/etc/flotilla/client-address";
  private static final String PASSWORD_FILE = "/etc/flotilla/password";

  /**
   * Cluster clients connect to the address that the node advertises, but Docker chooses the mapped
   * port only when the container starts. This script therefore delays the node until {@link
   * #containerIsStarting} has written a complete line to the file in its argument.
   */
  private static final String START_SCRIPT =
      """
      until read -r address 2>/dev/null <"$1"; do sleep 0.05; done
      export FLOTILLA_SET_ADVERTISE_CLIENT="${FLOTILLA_SET_ADVERTISE_CLIENT:-$address}"
      exec /opt/flotilla/container/entrypoint node
      """;

  private @Nullable String password;

  /** Creates a container from an image that {@code deploy/image} has built. */
  public FlotillaContainer(String image) {
    this(DockerImageName.parse(image));
  }

  /** Creates a container from an image that {@code deploy/image} has built. */
  public FlotillaContainer(DockerImageName image) {
    super(image);
    withExposedPorts(PLAIN_PORT, CLUSTER_PORT, HTTP_PORT);
    withCreateContainerCmdModifier(command -> command.withEntrypoint("bash"));
    withCommand("-c", START_SCRIPT, "flotilla", ADDRESS_FILE);
    withSetting("listen.plain", "0.0.0.0:" + PLAIN_PORT);
    // To the node, a connection through a mapped port comes from another host.
    withSetting("client.protected-mode", "false");
    // The disk of a laptop or a CI runner is often over 90% full, yet has ample space for a test.
    withSetting("disk.refuse-writes-percent", "100");
    withSetting("disk.give-up-leadership-percent", "100");
    waitingFor(new ServingWaitStrategy(() -> password));
  }

  /**
   * Requires a password for the default user. The Redis URLs include it.
   *
   * @throws IllegalArgumentException unless the password is one line without surrounding whitespace
   */
  public FlotillaContainer withPassword(String password) {
    if (password.lines().count() != 1 || !password.equals(password.strip())) {
      throw new IllegalArgumentException(
          "the password must be one line that is not empty and has no surrounding whitespace");
    }
    this.password = password;
    withCopyToContainer(Transferable.of(password), PASSWORD_FILE);
    return withSetting("client.password-file", PASSWORD_FILE);
  }

  /**
   * Sets the number of shards, which is one by default. With more, a plain client's scripts must
   * declare their keys in database 0.
   *
   * @throws IllegalArgumentException if the number is not positive
   */
  public FlotillaContainer withShards(int shards) {
    if (shards < 1) {
      throw new IllegalArgumentException("the number of shards must be positive, not " + shards);
    }
    return withSetting("cluster.shards", Integer.toString(shards));
  }

  /**
   * Sets a node setting of docs/reference/config.md, such as {@code log.level}. If the node rejects
   * it, {@link #start} fails with the node's message.
   */
  public FlotillaContainer withSetting(String key, String value) {
    return withEnv("FLOTILLA_SET_" + key.replaceAll("[.-]", "_").toUpperCase(Locale.ROOT), value);
  }

  /** Returns the URL for clients of a standalone Redis. Append {@code /2} to use database 2. */
  public String getRedisUrl() {
    return redisUrl(PLAIN_PORT);
  }

  /** Returns the URL for Redis Cluster clients. */
  public String getClusterUrl() {
    return redisUrl(CLUSTER_PORT);
  }

  /** Returns the URL of the HTTP port. Append {@code /metrics} for the metrics. */
  public String getHttpUrl() {
    return "http://" + mappedAddress(HTTP_PORT);
  }

  /** Returns a link that opens the console without asking for a token. */
  public String getConsoleUrl() throws IOException, InterruptedException {
    ExecResult result = execInContainer("flotilla", "console");
    if (result.getExitCode() != 0) {
      throw new IOException(result.getStderr());
    }
    return getHttpUrl() + result.getStdout().strip().replaceFirst("^https?://[^/]*", "");
  }

  @Override
  protected void containerIsStarting(InspectContainerResponse container) {
    copyFileToContainer(Transferable.of(mappedAddress(CLUSTER_PORT) + "\n"), ADDRESS_FILE);
  }

  private String redisUrl(int port) {
    // URLEncoder writes a space as +, which means a space only in a query.
    String userInfo =
        password == null
            ? ""
            : "default:" + URLEncoder.encode(password, UTF_8).replace("+", "%20") + "@";
    return "redis://" + userInfo + mappedAddress(port);
  }

  private String mappedAddress(int port) {
    int mappedPort = getMappedPort(port);
    String host = getHost();
    boolean needsBrackets = host.contains(":") && !host.startsWith("[");
    return (needsBrackets ? "[" + host + "]" : host) + ":" + mappedPort;
  }
}
