package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.Terminal;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.LocalClusterPlan;
import io.flotilla.cli.local.NodePlan;
import io.flotilla.testing.TestPorts;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Tests how {@code up} and {@code down} handle processes, ports and files, using real processes
 * that imitate nodes ({@link FakeNode}). Tagged slow because it starts JVMs.
 */
@Tag("slow")
final class UpDownTest {
  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir private Path directory = Path.of("");

  private final Map<String, String> environment = new HashMap<>();
  private StringWriter out = new StringWriter();
  private StringWriter err = new StringWriter();
  private int port;

  @BeforeEach
  void launcher() throws IOException {
    Path script = directory.resolve("launcher");
    Files.writeString(
        script,
        "#!/bin/sh\nexec '"
            + Path.of(System.getProperty("java.home"), "bin", "java")
            + "' -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -cp '"
            + System.getProperty("java.class.path")
            + "' io.flotilla.cli.FakeNode \"$@\"\n");
    assertThat(script.toFile().setExecutable(true)).isTrue();
    environment.put("FLOTILLA_LAUNCHER", script.toString());
    port = TestPorts.cluster(3);
  }

  @AfterEach
  void stopAll() {
    execute("down", "--force");
  }

  private int execute(String... args) {
    out = new StringWriter();
    err = new StringWriter();
    CliContext context =
        new CliContext(
            new PrintWriter(out),
            new PrintWriter(err),
            environment,
            directory,
            Terminal.PLAIN,
            endpoint ->
                Grpc.newChannelBuilder(endpoint.toString(), InsecureChannelCredentials.create())
                    .build());
    return Flotilla.commandLine(context).execute(args);
  }

  private int up(String... more) {
    String[] args = {"up", "--port", Integer.toString(port), "-o", "json"};
    return execute(
        java.util.stream.Stream.of(args, more)
            .flatMap(java.util.stream.Stream::of)
            .toArray(String[]::new));
  }

  private static ProcessHandle process(JsonNode up, int node) {
    return ProcessHandle.of(up.at("/nodes/" + node + "/pid").asLong()).orElseThrow();
  }

  @Test
  void secondUpStartsOnlyStoppedNodesAndDownStopsAll() throws IOException {
    assertThat(up()).as(() -> err.toString()).isEqualTo(0);
    JsonNode first = JSON.readTree(out.toString());
    assertThat(first.at("/nodes/2/client").asString()).isEqualTo("127.0.0.1:" + (port + 2));
    assertThat(first.get("console_url").asString())
        .isEqualTo("http://127.0.0.1:" + (port + 400) + "/");
    assertThat(Path.of(first.at("/nodes/0/log").asString())).content().contains("Serving on");
    assertThat(directory.resolve(".flotilla/n1/node.yaml"))
        .content()
        .contains("admin: '127.0.0.1:");

    ProcessHandle second = process(first, 1);
    second.destroyForcibly();
    Awaitility.await().until(() -> !second.isAlive());
    assertThat(execute("up", "--output", "json")).as(() -> err.toString()).isEqualTo(0);
    JsonNode again = JSON.readTree(out.toString());
    assertThat(again.at("/nodes/0/started").asBoolean()).isFalse();
    assertThat(again.at("/nodes/0/pid")).isEqualTo(first.at("/nodes/0/pid"));
    assertThat(again.at("/nodes/1/started").asBoolean()).isTrue();

    assertThat(execute("up", "--nodes", "2")).isEqualTo(ExitCode.USAGE.number());
    assertThat(err.toString()).contains("it has --nodes 3, not 2");

    assertThat(execute("down")).isEqualTo(0);
    assertThat(out.toString()).contains("n1 (pid ").contains(") stopped");
    for (int node = 0; node < 3; node++) {
      // An exited child remains a zombie until this process reaps it.
      long pid = again.at("/nodes/" + node + "/pid").asLong();
      Awaitility.await()
          .until(() -> ProcessHandle.of(pid).filter(ProcessHandle::isAlive).isEmpty());
    }
    assertThat(execute("down")).isEqualTo(0);
    assertThat(out.toString()).contains("n2 was not running");
  }

  @Test
  void failedNodeIsReportedWithLogTail() throws IOException {
    assertThat(up()).as(() -> err.toString()).isEqualTo(0);
    assertThat(execute("down")).isEqualTo(0);
    Files.createFile(directory.resolve(".flotilla/n3/refuse"));
    assertThat(execute("up")).isEqualTo(ExitCode.LOCAL_FAILURE.number());
    assertThat(err.toString())
        .contains("n3 exited")
        .contains("The log of shard 1 is shorter than its marker says")
        .contains("The remaining nodes are serving.");
    assertThat(out.toString()).contains("ended").contains("2 nodes, 3 shards");
  }

  @Test
  void emptyNodeIsReportedWithReplaceCommand() throws IOException {
    assertThat(up()).as(() -> err.toString()).isEqualTo(0);
    assertThat(execute("down")).isEqualTo(0);
    Files.createFile(directory.resolve(".flotilla/n1/empty"));
    assertThat(execute("up")).as(() -> err.toString()).isEqualTo(ExitCode.DEGRADED.number());
    assertThat(err.toString())
        .contains("All slots are served, but n1 has an empty data directory")
        .contains("flotilla node replace n1");
  }

  @Test
  void portConflictIsReportedBeforeStartingNodes() throws IOException {
    try (ServerSocket holder = new ServerSocket()) {
      holder.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port + 301));
      assertThat(up()).isEqualTo(ExitCode.LOCAL_FAILURE.number());
    }
    JsonNode error = JSON.readTree(err.toString());
    assertThat(error.path("error").asString()).isEqualTo("port-in-use");
    assertThat(error.path("message").asString())
        .contains("port " + (port + 301) + " (admin of n2)")
        .contains("--port");
    assertThat(directory.resolve(".flotilla/cluster.json")).doesNotExist();
  }

  @Test
  void downIgnoresReusedPid() throws IOException {
    LocalCluster cluster = LocalCluster.at(directory.resolve(".flotilla"));
    LocalClusterPlan plan = LocalClusterPlan.of(1, 0, 0, port);
    cluster.create(plan, List.of());
    NodePlan node = plan.nodes().getFirst();
    Process unrelated = new ProcessBuilder("sleep", "100").start();
    try {
      long start = unrelated.info().startInstant().orElseThrow().toEpochMilli();
      for (String text :
          List.of(
              unrelated.pid() + " " + start, // different command line
              ProcessHandle.current().pid() + " 1000", // different start time
              "nonsense",
              "999999999 " + start)) {
        Files.writeString(cluster.pidFileOf(node), text + "\n", StandardCharsets.UTF_8);
        assertThat(execute("down")).isEqualTo(0);
        assertThat(out.toString()).contains("n1 was not running");
      }
      assertThat(unrelated.isAlive()).isTrue();
    } finally {
      unrelated.destroyForcibly();
    }
  }

  @Test
  void missingLauncherErrorSuggestsFix() {
    environment.remove("FLOTILLA_LAUNCHER");
    assertThat(up()).isEqualTo(ExitCode.LOCAL_FAILURE.number());
    assertThat(err.toString()).contains("Run this command through bin/flotilla");
  }
}
