package io.flotilla.chaos.cluster;

import com.github.dockerjava.api.DockerClient;
import com.github.dockerjava.api.exception.DockerException;
import com.github.dockerjava.api.model.Bind;
import com.github.dockerjava.api.model.ContainerNetwork;
import com.github.dockerjava.api.model.Network.Ipam;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.testcontainers.DockerClientFactory;
import org.testcontainers.containers.Container.ExecResult;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.containers.startupcheck.StartupCheckStrategy;
import org.testcontainers.utility.DockerImageName;

/**
 * The Testcontainers containers and networks of one run, which {@link #removeAll} removes. Faults
 * use the Docker client, because Testcontainers cannot signal, pause or restart a container.
 */
final class ContainerEngine {
  private static final System.Logger logger = System.getLogger(ContainerEngine.class.getName());

  private static final String LABEL = "io.flotilla.chaos";
  private static final String SCRIPT_SECONDS = "60";
  private static final Duration IMAGE_TIMEOUT = Duration.ofMinutes(15);
  private static final int SUBNET_ATTEMPTS = 50;

  /** A private network. */
  record Subnet(Network network, String id, String prefix) {
    /** Nodes have addresses from .11 up; .1 is the host. */
    String node(int node) {
      return prefix + (11 + node);
    }

    String host() {
      return prefix + 1;
    }
  }

  /** The images of a run: one for nodes and one for the pods that own their networks. */
  record Images(String node, String pod) {}

  private final DockerClient client;
  private final String run;
  private final List<GenericContainer<?>> containers = new CopyOnWriteArrayList<>();
  private final List<Network> networks = new CopyOnWriteArrayList<>();

  /**
   * @param run a unique label value
   */
  ContainerEngine(String run) {
    this.client = DockerClientFactory.instance().client();
    this.run = run;
  }

  /**
   * Returns the images named by FLOTILLA_IMAGE and FLOTILLA_POD_IMAGE, or builds missing ones with
   * {@code deploy/image} and {@code deploy/base}. The pod image must contain sh, iptables and tc.
   */
  static Images images() {
    String node = System.getenv("FLOTILLA_IMAGE");
    String pod = System.getenv("FLOTILLA_POD_IMAGE");
    try (FileChannel lockFile =
        FileChannel.open(
            Files.createDirectories(Launcher.root().resolve("target")).resolve("images.lock"),
            StandardOpenOption.CREATE,
            StandardOpenOption.WRITE)) {
      lockFile.lock(); // Another test JVM may be building them.
      return new Images(
          node != null ? node : outputOf("deploy/image"),
          pod != null ? pod : outputOf("deploy/base"));
    } catch (IOException e) {
      throw new AssertionError("cannot build the images", e);
    }
  }

  private static String outputOf(String script) {
    Path root = Launcher.root();
    try {
      Path out = Files.createTempFile("flotilla-image-", ".out");
      Process process =
          new ProcessBuilder(root.resolve(script).toString())
              .redirectOutput(out.toFile())
              .redirectError(ProcessBuilder.Redirect.INHERIT)
              .start();
      process.getOutputStream().close();
      if (!process.waitFor(IMAGE_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
          || process.exitValue() != 0) {
        process.destroyForcibly();
        throw new AssertionError(script + " failed; see its output above");
      }
      String image = Files.readString(out, StandardCharsets.UTF_8).strip();
      Files.delete(out);
      return image;
    } catch (IOException e) {
      throw new AssertionError(script + " cannot be run", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }

  DockerClient client() {
    return client;
  }

  /**
   * Creates an internal network with no route off the host. It uses the address block reserved for
   * network benchmarks (RFC 2544), to avoid collisions with home and office networks.
   */
  Subnet createNetwork() {
    for (int attempt = 0; ; attempt++) {
      String prefix =
          "198." + (18 + attempt % 2) + "." + ThreadLocalRandom.current().nextInt(256) + ".";
      try {
        Ipam addresses = new Ipam().withConfig(new Ipam.Config().withSubnet(prefix + "0/24"));
        Network network =
            Network.builder()
                .createNetworkCmdModifier(command ->
                    command
                        .withName(run)
                        .withInternal(true)
                        .withLabels(Map.of(LABEL, run))
                        .withIpam(addresses))
                .build();
        Subnet subnet = new Subnet(network, network.getId(), prefix); // getId creates the network.
        networks.add(network);
        return subnet;
      } catch (DockerException e) {
        if (attempt == SUBNET_ATTEMPTS) {
          throw e;
        }
        logger.log(System.Logger.Level.DEBUG, "subnet is in use, retrying", e);
      }
    }
  }

  /** Defines a container. Starting it does not wait for its process, which may exit at once. */
  GenericContainer<?> container(String image, String name) {
    GenericContainer<?> container = new GenericContainer<>(DockerImageName.parse(image));
    containers.add(container);
    return container
        .withLabel(LABEL, run)
        .withStartupCheckStrategy(new NoStartupCheck())
        .withCreateContainerCmdModifier(command -> command.withName(run + "-" + name));
  }

  /** Defines a container with a node's address. */
  GenericContainer<?> container(String image, String name, Subnet subnet, int node) {
    return container(image, name)
        .withNetwork(subnet.network())
        .withCreateContainerCmdModifier(command -> command.withIpv4Address(subnet.node(node)));
  }

  /** Sets a container's mounts. With {@code withFileSystemBind}, Testcontainers pulls an image. */
  static void mount(GenericContainer<?> container, Bind... binds) {
    container.withCreateContainerCmdModifier(
        command -> Objects.requireNonNull(command.getHostConfig()).withBinds(binds));
  }

  /** Attaches a container to the network, with this address. */
  void connect(GenericContainer<?> container, Subnet network, String address) {
    client
        .connectToNetworkCmd()
        .withNetworkId(network.id())
        .withContainerId(container.getContainerId())
        .withContainerNetwork(
            new ContainerNetwork()
                .withIpamConfig(new ContainerNetwork.Ipam().withIpv4Address(address)))
        .exec();
  }

  void disconnect(GenericContainer<?> container, Subnet network) {
    client
        .disconnectFromNetworkCmd()
        .withNetworkId(network.id())
        .withContainerId(container.getContainerId())
        .withForce(true)
        .exec();
  }

  /** Runs a script in a running container and fails unless it exits with 0. */
  void run(GenericContainer<?> container, String script) {
    try {
      ExecResult result = container.execInContainer("timeout", SCRIPT_SECONDS, "sh", "-c", script);
      if (result.getExitCode() != 0) {
        throw new AssertionError(script + " failed: " + result);
      }
    } catch (IOException e) {
      throw new AssertionError("cannot run: " + script, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }

  /** Force-removes this run's containers and networks. */
  synchronized void removeAll() {
    containers.reversed().forEach(GenericContainer::stop);
    networks.forEach(Network::close);
  }

  private static final class NoStartupCheck extends StartupCheckStrategy {
    @Override
    public StartupStatus checkStartupState(DockerClient docker, String container) {
      return StartupStatus.SUCCESSFUL;
    }
  }
}
