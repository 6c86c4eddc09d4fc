package io.flotilla.cli;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodePhase;
import io.grpc.Grpc;
import io.grpc.InsecureServerCredentials;
import io.grpc.Server;
import io.grpc.Status;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A process that imitates a node: it reads its configuration, serves the admin API on the
 * configured port, and exits on SIGTERM. A file named {@code refuse} next to the configuration
 * makes it exit immediately, like a node that cannot trust its data. A file named {@code empty}
 * makes it wait to be added, like a node without data.
 */
final class FakeNode {
  /** Keeps the process from running forever if the test dies. */
  private static final int LIFETIME_SECONDS = 120;

  private FakeNode() {}

  public static void main(String[] args) throws Exception {
    Path configuration = Path.of(args[2]);
    if (Files.exists(configuration.resolveSibling("refuse"))) {
      System.out.println("The log of shard 1 is shorter than its marker says: not started.");
      System.exit(1);
    }
    List<String> lines = Files.readAllLines(configuration, StandardCharsets.UTF_8);
    int port =
        lines.stream()
            .filter(l -> l.startsWith("  admin: "))
            .map(l -> l.replaceAll(".*:(\\d+)'", "$1"))
            .mapToInt(Integer::parseInt)
            .findFirst()
            .orElseThrow();
    FakeAdmin admin = new FakeAdmin();
    ClusterStatus.Builder status =
        ClusterStatus.newBuilder()
            .setHealth(Health.HEALTH_OK)
            .setSlotsAssigned(16_384)
            .setSlotsServed(16_384);
    for (int i = 1; i <= 3; i++) {
      Path empty = configuration.resolveSibling("../n" + i + "/empty");
      status.addNodes(
          Examples.node(Examples.N1, "n" + i, i).toBuilder().setReachable(!Files.exists(empty)));
    }
    admin.status = status.build();
    if (Files.exists(configuration.resolveSibling("empty"))) {
      admin.identity = admin.identity.toBuilder().setPhase(NodePhase.NODE_PHASE_UNFORMED).build();
      admin.fail(Status.FAILED_PRECONDITION.withDescription("knows no cluster"), "unformed", false);
    }
    Server server =
        Grpc.newServerBuilderForPort(port, InsecureServerCredentials.create())
            .addService(admin)
            .build()
            .start();
    System.out.println("Serving on " + port);
    if (!server.awaitTermination(LIFETIME_SECONDS, TimeUnit.SECONDS)) {
      System.exit(3);
    }
  }
}
