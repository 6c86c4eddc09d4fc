package io.flotilla.cli.command;

import io.flotilla.cli.cert.CertificateDirectory;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.NodeFile;
import io.flotilla.cli.local.PreparedCluster;
import io.flotilla.cli.output.OutputOptions;
import io.flotilla.cli.output.Table;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** {@code flotilla prepare}. */
@Command(
    name = "prepare",
    description = {
      "Write the files of a production cluster: one private directory per host.",
      "Each has the node's settings, certificate, token and password, and a script that installs"
          + " them and starts the node. TLS is required on all ports.",
      "Run it again with the same --dir for further hosts. Existing files are never changed."
    })
public final class PrepareCommand implements Callable<Integer> {
  private static final int MAX_PORT = 25_535;

  private final CliContext context;

  @Parameters(
      arity = "1..*",
      paramLabel = "HOST[=ZONE]",
      description =
          "The IP address or name by which clients and nodes reach a host, and its rack or"
              + " availability zone.")
  private List<String> hosts = new ArrayList<>();

  @Option(
      names = "--dir",
      paramLabel = "DIR",
      description = "Where to write. Default: FLOTILLA_DIR, or cluster.")
  private @Nullable String directory;

  @Option(
      names = "--plain",
      description = "Also open the plain port P+1 and the Sentinel port P+20001.")
  private boolean plain;

  @Option(
      names = "--port",
      paramLabel = "P",
      description =
          "Client port. The Raft, peer, admin and HTTP ports follow in steps of 10000. Default: "
              + PreparedCluster.DEFAULT_PORT
              + ".")
  private @Nullable Integer port;

  @Option(
      names = "--set",
      paramLabel = "NAME=VALUE",
      description = "Add a setting to every node, for example log.format=json. Repeatable.")
  private Map<String, String> settings = new LinkedHashMap<>();

  @Mixin private OutputOptions output = new OutputOptions();

  public PrepareCommand(CliContext context) {
    this.context = context;
  }

  @Override
  public Integer call() throws GeneralSecurityException {
    String name =
        directory != null
            ? directory
            : context.environment().getOrDefault("FLOTILLA_DIR", "cluster");
    Path path = LocalCluster.directory(context, name);
    Map<String, String> zones = zonesByHost();
    Map<String, String> first = firstSettings();
    LocalCluster local = LocalCluster.at(path);
    require(local.read() == null, path + " belongs to `flotilla up`. Choose another --dir.");
    try (LocalCluster.Lock lock = local.lock()) {
      PreparedCluster cluster = new PreparedCluster(path);
      List<NodeFile> earlier = cluster.nodes();
      checkAgainst(cluster, earlier, zones);
      List<NodeFile> nodes = new ArrayList<>();
      for (Map.Entry<String, String> each : zones.entrySet()) {
        Optional<NodeFile> existing = cluster.node(each.getKey());
        nodes.add(
            existing.isPresent()
                ? existing.get()
                : cluster.add(each.getKey(), each.getValue(), first));
      }
      report(name, nodes, nodes.containsAll(earlier));
      assert lock.channel().isOpen();
    }
    return ExitCode.OK.number();
  }

  private Map<String, String> zonesByHost() {
    Map<String, String> zones = new LinkedHashMap<>();
    for (String each : hosts) {
      String[] parts = each.strip().split("=", 2);
      String host = parts[0].replaceFirst("^\\[(.*)]$", "$1").toLowerCase(Locale.ROOT);
      CertificateDirectory.requireValidHost(host);
      require(
          host.matches("[\\w.:-]+") && !host.equals("certs"), host + " cannot be a node's host.");
      String zone = parts.length == 1 ? "" : parts[1];
      require(isOneLine(zone), "A zone must not contain control characters.");
      require(zones.put(host, zone) == null, host + " is listed twice. Each node needs a host.");
    }
    return zones;
  }

  private Map<String, String> firstSettings() {
    int client = port == null ? PreparedCluster.DEFAULT_PORT : port;
    require(client >= 1 && client <= MAX_PORT, "--port must be between 1 and " + MAX_PORT + ".");
    Map<String, String> first = PreparedCluster.firstSettings(client, plain);
    settings.forEach((name, value) -> {
      require(
          name.matches("[a-z]+\\.[a-z-]+") && isOneLine(value),
          "--set needs the form section.name=value, on one line.");
      require(
          !name.matches("node\\.(name|zone)|cluster\\.members|(listen|advertise)\\..*"),
          "--set cannot change " + name + ". Edit the node.yaml files instead.");
    });
    first.putAll(settings);
    return first;
  }

  private static boolean isOneLine(String text) {
    return text.chars().noneMatch(Character::isISOControl);
  }

  /** Allows a repetition of the first command, but no option that would be ignored. */
  private void checkAgainst(
      PreparedCluster cluster, List<NodeFile> earlier, Map<String, String> zones) {
    zones.forEach((host, zone) ->
        require(
            cluster.node(host).map(PreparedCluster::zoneOf).orElse(zone).equals(zone),
            host + " has another zone. To change it, edit its node.yaml."));
    if (!earlier.isEmpty()) {
      Map<String, String> existing = earlier.getFirst().settings();
      require(
          existing.entrySet().containsAll(settings.entrySet())
              && (!plain || existing.containsKey("listen.plain"))
              && (port == null || existing.getOrDefault("listen.client", "").endsWith(":" + port)),
          "Further nodes get the settings of %s. Omit --plain, --port and --set, or edit that file."
              .formatted(earlier.getFirst().file()));
    }
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new CliException(ExitCode.USAGE, "usage", problem);
    }
  }

  private void report(String name, List<NodeFile> nodes, boolean isWholeCluster) {
    ObjectNode json = JsonNodeFactory.instance.objectNode();
    ArrayNode array = json.putArray("nodes");
    Table table = new Table().column("NODE", 0).column("ZONE", 1).column("ADMIN", 0);
    table.column("DIRECTORY", 0);
    for (NodeFile node : nodes) {
      Path home = node.file().resolveSibling("");
      array
          .addObject()
          .put("name", PreparedCluster.nameOf(node))
          .put("zone", PreparedCluster.zoneOf(node))
          .put("admin", PreparedCluster.adminOf(node).toString())
          .put("directory", home.toString());
      table.row(
          PreparedCluster.nameOf(node),
          PreparedCluster.zoneOf(node),
          PreparedCluster.adminOf(node),
          Path.of(name).resolve(home.getFileName()));
    }
    if (output.json()) {
      output.print(context, json);
      return;
    }
    String admins =
        nodes.stream()
            .map(node -> PreparedCluster.adminOf(node).toString())
            .collect(Collectors.joining(" "));
    PrintWriter out = context.out();
    out.print(table.render(output.terminal(context)));
    out.printf(
        "%nCopy each directory to its host, and run there:  sudo DIRECTORY/install%n"
            + "Then run here:  flotilla %s --dir %s%n"
            + "Keep %<s private. Its CA issues the certificates of further nodes.%n",
        isWholeCluster ? "init" : "node add " + admins, name);
    out.flush();
  }
}
