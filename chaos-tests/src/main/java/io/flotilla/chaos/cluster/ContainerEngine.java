package io.flotilla.chaos.cluster;

import static org.awaitility.Awaitility.await;

import com.github.dockerjava.api.DockerClient;
import com.github.dockerjava.api.async.ResultCallback;
import com.github.dockerjava.api.command.CreateContainerCmd;
import com.github.dockerjava.api.command.InspectContainerResponse;
import com.github.dockerjava.api.exception.DockerException;
import com.github.dockerjava.api.exception.NotFoundException;
import com.github.dockerjava.api.model.ContainerNetwork;
import com.github.dockerjava.api.model.Frame;
import com.github.dockerjava.api.model.Network;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.testcontainers.DockerClientFactory;

/**
 * Access to the container engine through the Testcontainers client. Every resource carries the
 * run's label, and {@link #removeAll} removes them. The Testcontainers resource reaper is not used,
 * because its image is not available everywhere.
 */
final class ContainerEngine {
  private static final System.Logger logger = System.getLogger(ContainerEngine.class.getName());

  private static final String LABEL = "io.flotilla.chaos";
  private static final Duration SCRIPT_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration LOG_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration IMAGE_TIMEOUT = Duration.ofMinutes(15);
  private static final int SUBNET_ATTEMPTS = 50;

  /** A private network. */
  record Subnet(String id, String prefix) {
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
        String id =
            client
                .createNetworkCmd()
                .withName(run)
                .withInternal(true)
                .withLabels(Map.of(LABEL, run))
                .withIpam(
                    new Network.Ipam()
                        .withConfig(new Network.Ipam.Config().withSubnet(prefix + "0/24")))
                .exec()
                .getId();
        return new Subnet(id, prefix);
      } catch (DockerException e) {
        if (attempt == SUBNET_ATTEMPTS) {
          throw e;
        }
        logger.log(System.Logger.Level.DEBUG, "subnet is in use, retrying", e);
      }
    }
  }

  /** Creates a container and returns its ID. */
  String create(CreateContainerCmd command, String name) {
    return command.withName(run + "-" + name).withLabels(Map.of(LABEL, run)).exec().getId();
  }

  void start(String container) {
    client.startContainerCmd(container).exec();
  }

  InspectContainerResponse.ContainerState state(String container) {
    return client.inspectContainerCmd(container).exec().getState();
  }

  /** Attaches a container to the network, with this address. */
  void connect(String container, Subnet network, String address) {
    client
        .connectToNetworkCmd()
        .withNetworkId(network.id())
        .withContainerId(container)
        .withContainerNetwork(
            new ContainerNetwork()
                .withIpamConfig(new ContainerNetwork.Ipam().withIpv4Address(address)))
        .exec();
  }

  void disconnect(String container, Subnet network) {
    client
        .disconnectFromNetworkCmd()
        .withNetworkId(network.id())
        .withContainerId(container)
        .withForce(true)
        .exec();
  }

  /** Runs a script in a running container and fails unless it exits with 0. */
  void run(String container, String script) {
    StringBuilder output = new StringBuilder();
    String id =
        client
            .execCreateCmd(container)
            .withAttachStdout(true)
            .withAttachStderr(true)
            .withCmd("sh", "-c", script)
            .exec()
            .getId();
    if (!await(client.execStartCmd(id).exec(new Lines(output)), SCRIPT_TIMEOUT)) {
      throw new AssertionError("script timed out: " + script);
    }
    Long code = client.inspectExecCmd(id).exec().getExitCodeLong();
    if (code == null || code != 0) {
      throw new AssertionError("exit code " + code + " from: " + script + "\n" + output);
    }
  }

  /** Returns a container's entire output. */
  String log(String container) {
    StringBuilder output = new StringBuilder();
    await(
        client
            .logContainerCmd(container)
            .withStdOut(true)
            .withStdErr(true)
            .withTailAll()
            .exec(new Lines(output)),
        LOG_TIMEOUT);
    return output.toString();
  }

  private static boolean await(ResultCallback.Adapter<?> callback, Duration timeout) {
    try {
      return callback.awaitCompletion(timeout.toSeconds(), TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }

  /** Collects a container's output as text. */
  private static final class Lines extends ResultCallback.Adapter<Frame> {
    private final StringBuilder output;

    Lines(StringBuilder output) {
      this.output = output;
    }

    @Override
    public void onNext(Frame frame) {
      output.append(new String(frame.getPayload(), StandardCharsets.UTF_8));
    }
  }

  /** Force-removes this run's containers and networks. */
  void removeAll() {
    Map<String, String> label = Map.of(LABEL, run);
    List<String> containers =
        client.listContainersCmd().withShowAll(true).withLabelFilter(label).exec().stream()
            .map(c -> c.getId())
            .toList();
    containers.forEach(id -> {
      try {
        client.removeContainerCmd(id).withForce(true).withRemoveVolumes(true).exec();
      } catch (NotFoundException e) {
        logger.log(System.Logger.Level.DEBUG, "container already removed", e);
      }
    });
    client
        .listNetworksCmd()
        .withFilter("label", List.of(LABEL + "=" + run))
        .exec()
        .forEach(network -> client.removeNetworkCmd(network.getId()).exec());
  }
}
