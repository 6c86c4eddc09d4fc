package io.flotilla.cli.bundle;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * The reports of all nodes that can be reached from some endpoints.
 *
 * <p>Each node is queried directly and names the nodes that it knows, so a bundle needs neither a
 * quorum nor working links between the nodes. The nodes of each round are queried in parallel.
 */
public final class DebugBundle {
  private final Instant created = Instant.now();
  private final Function<HostPort, AdminSession> connect;
  private final List<NodeReport> reports = new ArrayList<>();
  private final Map<HostPort, CliException> failures = new LinkedHashMap<>();
  private final Map<HostPort, String> names = new HashMap<>();

  private DebugBundle(Function<HostPort, AdminSession> connect) {
    this.connect = connect;
  }

  /**
   * Collects a bundle.
   *
   * @throws CliException if no node responds
   */
  public static DebugBundle collect(
      List<HostPort> endpoints, Function<HostPort, AdminSession> connect) {
    DebugBundle bundle = new DebugBundle(connect);
    Set<HostPort> tried = new HashSet<>();
    List<HostPort> round = endpoints.stream().filter(tried::add).toList();
    while (!round.isEmpty()) {
      bundle.query(round);
      bundle.reports.forEach(report -> tried.add(HostPort.of(report.identity.getAdmin())));
      round =
          bundle.reports.stream()
              .flatMap(report -> report.peers.keySet().stream())
              .filter(tried::add)
              .toList();
    }
    if (bundle.reports.isEmpty()) {
      // A rejected token says more than an endpoint that is down.
      throw bundle.failures.values().stream()
          .min(Comparator.comparing(failure -> failure.reason().equals("unreachable")))
          .orElseThrow();
    }
    bundle.reports.sort(Comparator.comparing(report -> report.identity.getName()));
    return bundle;
  }

  private void query(List<HostPort> endpoints) {
    Map<HostPort, CompletableFuture<NodeReport>> pending = new LinkedHashMap<>();
    for (HostPort endpoint : endpoints) {
      pending.put(
          endpoint,
          CompletableFuture.supplyAsync(() -> report(endpoint), Thread::startVirtualThread));
    }
    pending.forEach((endpoint, report) -> {
      try {
        add(report.join());
      } catch (CompletionException e) {
        if (!(e.getCause() instanceof CliException failure)) {
          throw e;
        }
        failures.put(endpoint, failure);
      }
    });
  }

  private NodeReport report(HostPort endpoint) {
    try (AdminSession session = connect.apply(endpoint)) {
      Identity identity = session.query(a -> a.identify(IdentifyRequest.getDefaultInstance()));
      return new NodeReport(session, identity);
    }
  }

  private void add(NodeReport report) {
    String id = report.identity.getNodeId();
    if (reports.stream().noneMatch(other -> other.identity.getNodeId().equals(id))) {
      reports.add(report);
      report.peers.forEach((endpoint, name) -> {
        if (!name.isEmpty()) {
          names.put(endpoint, name);
        }
      });
    }
  }

  /** Returns the number of nodes that responded. */
  public int nodeCount() {
    return reports.size();
  }

  /** Returns what the bundle lacks, one line per node and part. */
  public List<String> problems() {
    List<String> lines = new ArrayList<>();
    for (NodeReport report : reports) {
      report.problems.forEach(problem -> lines.add(report.identity.getName() + ": " + problem));
    }
    failures.forEach((endpoint, failure) ->
        lines.add(names.getOrDefault(endpoint, endpoint.toString()) + ": " + describe(failure)));
    return lines;
  }

  /** Shortens the error of a session, which speaks of the cluster, to that of its only node. */
  private static String describe(CliException failure) {
    return failure
        .userMessage()
        .replaceFirst("(?s)^Cannot connect to any node \\((.*)\\)\\. .*", "Cannot connect to $1.");
  }

  /** Lists every node, and what is missing from it. */
  public ObjectNode summary() {
    ObjectNode summary = JsonNodeFactory.instance.objectNode().put("created", created.toString());
    ArrayNode nodes = summary.putArray("nodes");
    for (NodeReport report : reports) {
      ObjectNode node =
          nodes
              .addObject()
              .put("name", report.identity.getName())
              .put("endpoint", report.endpoint.toString())
              .put("responded", true)
              .put("version", report.identity.getVersion())
              .put("directory", directory(report));
      report.problems.forEach(node.putArray("problems")::add);
    }
    failures.forEach((endpoint, failure) ->
        nodes
            .addObject()
            .put("name", names.getOrDefault(endpoint, ""))
            .put("endpoint", endpoint.toString())
            .put("responded", false)
            .put("version", "")
            .put("directory", "")
            .putArray("problems")
            .add(describe(failure)));
    return summary;
  }

  /** Names are free text, and a node that replaces another may have the same one. */
  private String directory(NodeReport report) {
    String name = fileName(report);
    boolean unique =
        reports.stream().filter(other -> fileName(other).equalsIgnoreCase(name)).count() == 1;
    return "nodes/" + name + (unique ? "" : "." + reports.indexOf(report));
  }

  private static String fileName(NodeReport report) {
    return report.identity.getName().replaceAll("[^\\w-]", "_");
  }

  /** Writes the zip file, and leaves the stream open. */
  public void writeTo(OutputStream out) throws IOException {
    ZipOutputStream zip = new ZipOutputStream(out);
    write(zip, "summary.json", summary().toPrettyString() + "\n");
    for (NodeReport report : reports) {
      for (Map.Entry<String, String> file : report.files.entrySet()) {
        write(zip, directory(report) + "/" + file.getKey(), file.getValue());
      }
    }
    zip.finish();
    zip.flush();
  }

  private static void write(ZipOutputStream zip, String name, String text) throws IOException {
    zip.putNextEntry(new ZipEntry("flotilla-debug/" + name));
    zip.write(text.getBytes(StandardCharsets.UTF_8));
    zip.closeEntry();
  }
}
