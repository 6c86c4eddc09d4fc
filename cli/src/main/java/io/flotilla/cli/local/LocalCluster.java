package io.flotilla.cli.local;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.PendingFile;
import io.flotilla.proto.text.AdminTokens;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * The directory of a local cluster created by {@code flotilla up}.
 *
 * <pre>
 *   cluster.json      the plan; written last, so its presence means setup is complete
 *   lock              held while `up` or `down` is running
 *   n1/node.yaml      the node's configuration
 *   n1/admin.token    the cluster's token, which only the owner can read
 *   n1/node.log       the process's output
 *   n1/node.pid       the most recently started process
 *   n1/data/          the node's data directory
 * </pre>
 */
public final class LocalCluster {
  private static final int FORMAT = 1;
  private static final ObjectMapper JSON = new ObjectMapper();

  private final Path directory;

  private LocalCluster(Path directory) {
    this.directory = directory;
  }

  public static LocalCluster at(Path directory) {
    return new LocalCluster(directory);
  }

  /** Returns the cluster directory: the option, FLOTILLA_DIR or ./.flotilla, in that order. */
  public static Path directory(CliContext context, @Nullable String option) {
    String path =
        option != null ? option : context.environment().getOrDefault("FLOTILLA_DIR", ".flotilla");
    return context.workingDirectory().resolve(path).normalize();
  }

  public Path directory() {
    return directory;
  }

  Path directoryOf(NodePlan node) {
    return directory.resolve(node.name());
  }

  public Path dataOf(NodePlan node) {
    return directoryOf(node).resolve("data");
  }

  public Path configurationOf(NodePlan node) {
    return directoryOf(node).resolve("node.yaml");
  }

  public Path logOf(NodePlan node) {
    return directoryOf(node).resolve("node.log");
  }

  public Path pidFileOf(NodePlan node) {
    return directoryOf(node).resolve("node.pid");
  }

  private Path file() {
    return directory.resolve("cluster.json");
  }

  /** Returns the saved plan, or null if there is none. */
  public @Nullable LocalClusterPlan read() {
    if (!Files.exists(file())) {
      return null;
    }
    Saved saved = load();
    if (!saved.directory().equals(directory)) {
      throw unusable(
          "was created in "
              + saved.directory()
              + ", and the node configurations still refer to that path. If this is a copy, run"
              + " `flotilla detach-copy`. Otherwise move the directory"
              + " back, or update the path in cluster.json and every node.yaml");
    }
    return saved.plan();
  }

  /**
   * Points the configurations of a copied directory at its own data and ports. Returns the new plan
   * without saving it.
   *
   * @param port null to keep the ports
   */
  public LocalClusterPlan configureCopy(@Nullable Integer port) {
    Saved saved = load();
    try {
      LocalClusterPlan plan = port == null ? saved.plan() : saved.plan().movedTo(port);
      if (Files.exists(saved.directory()) && Files.isSameFile(saved.directory(), directory)) {
        if (!plan.equals(saved.plan())) {
          throw new CliException(
              ExitCode.REFUSED,
              "not-a-copy",
              "The cluster was created in " + directory + ". Copy it to another path first.");
        }
        edit(plan.nodes(), plan::configurationWithMembers);
        return plan;
      }
      for (NodePlan node : plan.nodes()) {
        Path file = configurationOf(node);
        write(file, plan.configurationOfCopy(Files.readString(file), node, dataOf(node)));
      }
      return plan;
    } catch (IllegalArgumentException e) {
      throw new CliException(ExitCode.USAGE, "bad-plan", e.getMessage() + ".", e);
    } catch (IOException e) {
      throw cannotWrite(e);
    }
  }

  private record Saved(Path directory, LocalClusterPlan plan) {}

  private Saved load() {
    try {
      JsonNode root = JSON.readTree(Files.readString(file(), StandardCharsets.UTF_8));
      int format = root.path("format").asInt(0);
      if (format != FORMAT) {
        throw unusable(
            "has format "
                + format
                + ", but this version supports only format "
                + FORMAT
                + ". Use the Flotilla version that created it");
      }
      Path written = Path.of(root.path("directory").asString(""));
      List<NodePlan> nodes = new ArrayList<>();
      for (JsonNode node : root.path("nodes")) {
        nodes.add(
            new NodePlan(
                node.path("name").asString(""),
                node.path("host").asString(""),
                node.path("client").asInt(0),
                node.path("raft").asInt(0),
                node.path("peer").asInt(0),
                node.path("admin").asInt(0),
                node.path("http").asInt(0),
                node.path("plain").asInt(0),
                node.path("sentinel").asInt(0)));
      }
      if (nodes.isEmpty()) {
        throw unusable("lists no nodes");
      }
      return new Saved(
          written,
          new LocalClusterPlan(
              nodes, root.path("shards").asInt(0), root.path("replicas").asInt(0)));
    } catch (IOException | JacksonException e) {
      throw unusable("cannot be read: " + e.getMessage());
    }
  }

  private CliException unusable(String problem) {
    return new CliException(
        ExitCode.LOCAL_FAILURE, "bad-cluster-file", file() + " " + problem + ".");
  }

  /** Writes the configurations, then the plan. */
  public void create(LocalClusterPlan plan, List<String> settings) {
    save(plan, plan.nodes(), node -> plan.configurationOf(node, dataOf(node), settings));
  }

  /** Saves a new plan, and writes configurations for the added nodes based on the first node's. */
  public void change(LocalClusterPlan plan, List<NodePlan> added) {
    save(
        plan,
        added,
        node ->
            plan.configurationLike(
                Files.readString(configurationOf(plan.nodes().getFirst())), node, dataOf(node)));
  }

  /**
   * Adds the plan's plain and Sentinel ports to the existing configurations, then saves the plan.
   */
  public void addPlainPorts(LocalClusterPlan plan) {
    save(
        plan,
        plan.nodes(),
        node ->
            LocalClusterPlan.configurationWithPlainPorts(
                Files.readString(configurationOf(node)), node));
  }

  /**
   * Prepares the start of an existing cluster. Its nodes may form a cluster only if none of them
   * has any data. An interrupted formation is left as it is.
   */
  public void prepareStart(LocalClusterPlan plan) {
    try {
      boolean hasData = false;
      boolean wasFormed = false;
      for (NodePlan node : plan.nodes()) {
        hasData |= hasFiles(dataOf(node));
        wasFormed |= lacksMembers(configurationOf(node));
      }
      if (wasFormed && hasData) {
        removeMembers(plan.nodes());
      } else if (wasFormed) {
        edit(plan.nodes(), plan::configurationWithMembers);
      }
    } catch (IOException e) {
      throw cannotWrite(e);
    }
  }

  /** Keeps these nodes from forming a second cluster if they lose their data. */
  public void removeMembers(List<NodePlan> nodes) {
    edit(nodes, LocalClusterPlan::configurationWithoutMembers);
  }

  /** Makes the nodes that have a token file fail without it, and use it after a rollback. */
  void nameTokenFiles() {
    for (NodePlan node : load().plan().nodes()) {
      Path token = directoryOf(node).resolve(AdminTokens.FILE_NAME);
      if (Files.exists(token)) {
        edit(
            List.of(node),
            yaml ->
                yaml.isEmpty() || NodeFile.read(configurationOf(node)).setsToken()
                    ? yaml
                    : LocalClusterPlan.configurationWithToken(yaml, token));
      }
    }
  }

  private static boolean lacksMembers(Path file) throws IOException {
    String yaml = read(file);
    return !yaml.isEmpty() && !Pattern.compile("(?m)^[^#\\n]*\\bmembers:").matcher(yaml).find();
  }

  /** Returns an empty text for a file that is missing or not UTF-8, which is left to its node. */
  private static String read(Path file) throws IOException {
    try {
      return Files.readString(file);
    } catch (CharacterCodingException | NoSuchFileException e) {
      return "";
    }
  }

  private static boolean hasFiles(Path data) throws IOException {
    if (!Files.isDirectory(data)) {
      return false;
    }
    try (Stream<Path> files = Files.list(data)) {
      return files.findAny().isPresent();
    }
  }

  private void edit(List<NodePlan> nodes, UnaryOperator<String> change) {
    try {
      for (NodePlan node : nodes) {
        String before = read(configurationOf(node));
        String after = change.apply(before);
        if (!before.isEmpty() && !after.equals(before)) {
          write(configurationOf(node), after);
        }
      }
    } catch (IOException e) {
      throw cannotWrite(e);
    }
  }

  private interface Configurations {
    String of(NodePlan node) throws IOException;
  }

  private void save(LocalClusterPlan plan, List<NodePlan> added, Configurations texts) {
    try {
      for (NodePlan node : added) {
        Files.createDirectories(directoryOf(node));
        write(configurationOf(node), texts.of(node));
      }
      ObjectNode root = JsonNodeFactory.instance.objectNode();
      root.put("format", FORMAT);
      root.put("directory", directory.toString());
      root.put("shards", plan.shards());
      root.put("replicas", plan.replicas());
      ArrayNode nodes = root.putArray("nodes");
      for (NodePlan node : plan.nodes()) {
        ObjectNode object = nodes.addObject();
        object.put("name", node.name());
        object.put("host", node.host());
        node.ports().forEach(object::put);
      }
      write(file(), root.toPrettyString() + "\n");
    } catch (IOException e) {
      throw cannotWrite(e);
    }
  }

  private CliException cannotWrite(IOException e) {
    return new CliException(
        ExitCode.LOCAL_FAILURE,
        "cannot-write",
        "Cannot write the cluster files in " + directory + ": " + e + ".",
        e);
  }

  /** Replaces a file atomically, so that readers never see a partial one. */
  static void write(Path file, String text) throws IOException {
    Path next = file.resolveSibling(file.getFileName() + ".next");
    Files.writeString(next, text, StandardCharsets.UTF_8);
    Files.move(next, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
  }

  /**
   * Locks the directory against other {@code up} and {@code down} commands until the lock is
   * closed.
   */
  public Lock lock() {
    try {
      Files.createDirectories(directory);
      FileChannel channel =
          FileChannel.open(
              directory.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
      FileLock lock;
      try {
        lock = channel.tryLock();
      } catch (OverlappingFileLockException e) {
        lock = null;
      }
      if (lock == null) {
        channel.close();
        throw new CliException(
            ExitCode.LOCAL_FAILURE,
            "busy",
            "Another `flotilla up` or `flotilla down` is running in "
                + directory
                + ". Wait for it to finish.");
      }
      return new Lock(channel);
    } catch (IOException e) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "cannot-write",
          "Cannot use directory %s: %s. Choose a writable one with --dir."
              .formatted(directory, PendingFile.describe(e)),
          e);
    }
  }

  /** A held lock, released by closing the channel. */
  public record Lock(FileChannel channel) implements AutoCloseable {
    @Override
    public void close() {
      try {
        channel.close();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
