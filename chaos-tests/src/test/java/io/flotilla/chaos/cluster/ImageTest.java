package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.dockerjava.api.command.WaitContainerResultCallback;
import com.github.dockerjava.api.exception.NotFoundException;
import com.github.dockerjava.api.model.AccessMode;
import com.github.dockerjava.api.model.Bind;
import com.github.dockerjava.api.model.HealthCheck;
import com.github.dockerjava.api.model.Volume;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.testcontainers.containers.GenericContainer;

/**
 * Tests the image as users run it: environment variables, a volume, a non-root user, the health
 * check and shutdown.
 */
@Tag("docker")
final class ImageTest {
  private static final int STOP_SECONDS = 60;

  private final ContainerEngine engine =
      new ContainerEngine(
          "flotilla-image-" + Long.toHexString(ThreadLocalRandom.current().nextLong()));
  private final ContainerEngine.Images images = ContainerEngine.images();
  private final ContainerEngine.Subnet subnet = engine.createNetwork();

  /** Volume for the nodes' data. */
  private final String volume = "flotilla-image-" + subnet.id();

  @TempDir private Path directory = Path.of("");

  @AfterEach
  void removeAll() {
    engine.removeAll();
    try {
      engine.client().removeVolumeCmd(volume).exec();
    } catch (NotFoundException e) {
      return; // The test started no node.
    }
  }

  private GenericContainer<?> node(String... environment) throws IOException {
    Path secrets = Files.createDirectories(directory.resolve("secrets"));
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    Path token = Files.writeString(secrets.resolve("token"), "open sesame\n");
    Files.setPosixFilePermissions(token, PosixFilePermissions.fromString("rw-r--r--"));
    String name = "node-" + Integer.toHexString(ThreadLocalRandom.current().nextInt());
    HealthCheck everySecond =
        new HealthCheck()
            .withInterval(Duration.ofSeconds(1).toNanos())
            .withTimeout(Duration.ofSeconds(30).toNanos());
    GenericContainer<?> node =
        engine
            .container(images.node(), name, subnet, 0)
            .withCreateContainerCmdModifier(
                command -> command.withEnv(environment).withHealthcheck(everySecond));
    ContainerEngine.mount(
        node,
        new Bind(volume, new Volume("/var/lib/flotilla")),
        new Bind(secrets.toString(), new Volume("/run/secrets"), AccessMode.ro));
    node.start();
    return node;
  }

  private String[] singleNodeEnvironment() {
    return new String[] {
      "FLOTILLA_HOST=" + subnet.node(0),
      "FLOTILLA_SET_NODE_NAME=alone",
      "FLOTILLA_SET_CLUSTER_MEMBERS=alone=" + subnet.node(0) + ":36379",
      "FLOTILLA_SET_ADMIN_TOKEN_FILE=/run/secrets/token",
      "FLOTILLA_SET_CLIENT_PROTECTED_MODE=false",
    };
  }

  private String health(GenericContainer<?> container) {
    return container.getCurrentContainerInfo().getState().getHealth().getStatus();
  }

  private RespValue call(String... command) throws IOException {
    try (RespConnection connection = RespConnection.open(subnet.node(0), 6379, TestTimeouts.WAIT)) {
      return connection.call(command);
    }
  }

  private void awaitServing(GenericContainer<?> container) {
    Awaitility.await("the node serves: " + container.getLogs())
        .pollInterval(Duration.ofMillis(200))
        .ignoreExceptions()
        .until(() -> RespValue.text(call("SET", "served", "yes")).equals("OK"));
  }

  private int stop(GenericContainer<?> container) {
    engine.client().killContainerCmd(container.getContainerId()).withSignal("SIGTERM").exec();
    return awaitExit(container);
  }

  private int awaitExit(GenericContainer<?> container) {
    return engine
        .client()
        .waitContainerCmd(container.getContainerId())
        .exec(new WaitContainerResultCallback())
        .awaitStatusCode(STOP_SECONDS, TimeUnit.SECONDS);
  }

  @Test
  void nodeConfiguredByEnvironmentServesStopsGracefullyAndKeepsData() throws Exception {
    GenericContainer<?> first = node(singleNodeEnvironment());
    awaitServing(first);
    assertThat(RespValue.text(call("SET", "kept", "of the first"))).isEqualTo("OK");
    Awaitility.await("the health check passes").until(() -> health(first).equals("healthy"));
    engine.run(first, "[ \"$(id -u)\" = 10001 ] && ! touch /opt/flotilla/x 2>/dev/null");
    assertThat(stop(first)).as("SIGTERM: %s", first.getLogs()).isZero();
    first.stop();

    GenericContainer<?> second = node(singleNodeEnvironment());
    awaitServing(second);
    assertThat(RespValue.text(call("GET", "kept"))).isEqualTo("of the first");
    assertThat(second.getLogs()).as("the AOT cache is usable").doesNotContain("AOT");
  }

  @Test
  void defaultNodeServesAndCliInContainerFindsIt() throws Exception {
    GenericContainer<?> container = node("FLOTILLA_SET_CLIENT_PROTECTED_MODE=false");
    awaitServing(container);
    engine.run(container, "flotilla status && env test -f /etc/passwd");
  }

  @Test
  void nodeWithoutPasswordRejectsRemoteClients() throws Exception {
    GenericContainer<?> container = node();
    Awaitility.await("the node rejects the client: " + container.getLogs())
        .ignoreExceptions()
        .until(() ->
            call("PING") instanceof RespValue.Failure rejection
                && rejection.text().startsWith("DENIED"));
  }

  /**
   * A container's PID 1 receives only signals that it handles, and the JVM installs its handlers
   * late.
   */
  @Test
  void sigtermDuringStartupStopsNode() throws Exception {
    GenericContainer<?> container = node(singleNodeEnvironment());
    assertThat(stop(container)).as(container.getLogs()).isIn(0, Cluster.TERMINATED);
  }

  @Test
  void unknownSettingExitsWithConfigError() throws Exception {
    GenericContainer<?> container = node("FLOTILLA_SET_NODE_NAM=n1");
    assertThat(awaitExit(container)).as(container.getLogs()).isEqualTo(78);
    assertThat(container.getLogs()).contains("FLOTILLA_SET_NODE_NAM;");
  }

  @Test
  void otherArgumentsGoToCli() {
    GenericContainer<?> container =
        engine.container(images.node(), "version").withCommand("--version");
    container.start();
    assertThat(awaitExit(container)).isZero();
    assertThat(container.getLogs()).startsWith("flotilla ");
  }
}
