package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.ResetConfigRequest;
import io.flotilla.proto.admin.ResetConfigResponse;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.Setting;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What CONFIG SET and {@code flotilla config} report is in force in a real cluster. */
@Tag("cluster")
final class SettingsOnAllNodesTest {
  private static final String NOAUTH = "(error) NOAUTH Authentication required.";

  @TempDir Path directory;

  @Test
  void requirepassReplacesPasswordFileOnAllNodesAndSurvivesRestart() throws Exception {
    Path file = Files.writeString(directory.resolve("password"), "pässword\n");
    String fromFile = Ascii.text("pässword".getBytes(StandardCharsets.UTF_8));
    String password = "n\303\253u\377\0";
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 3)
            .with("cluster.shards", "1")
            .with("client.password-file", file.toString())) {
      nodes.startAll();
      try (RespClient admin = new RespClient(nodes.port("n2", "client"))) {
        admin
            .expect("AUTH " + fromFile, "OK")
            .expect("CONFIG GET requirepass", "[\"requirepass\", \"" + fromFile + "\"]");
        await().until(() -> admin.call("CONFIG SET requirepass " + password).equals("OK"));
      }
      assertRequired(nodes, password, fromFile);
      nodes.names().forEach(nodes::stop);
      nodes.startAll();
      assertRequired(nodes, password, fromFile);
    }
  }

  @Test
  void restoreReplacesButNeverRemovesThePassword() throws Exception {
    String hashOfFoo = "2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae";
    try (NodesInProcess nodes = new NodesInProcess(directory, 1).withStableLeaders()) {
      nodes.startAll();
      try (RespClient admin = new RespClient(nodes.port("n1", "client"))) {
        await().until(() -> admin.call("CONFIG SET requirepass own").equals("OK"));
        EarlierDataTest.restore(nodes, backupWithDefaultUser("nopass skip-sanitize-payload"));
        assertThat(admin.call("ACL LIST")).contains("skip-sanitize-payload");
      }
      assertRequired(nodes, "own", "foo");
      EarlierDataTest.restore(nodes, backupWithDefaultUser("#" + hashOfFoo));
      assertRequired(nodes, "foo", "own");
    }
  }

  /** Returns an RDB file with one auxiliary field, no keys and no checksum. */
  private static byte[] backupWithDefaultUser(String authRules) {
    return Ascii.bytes(
        "REDIS0011\372"
            + rdbString("flotilla-user:default")
            + rdbString("0 on " + authRules + "\n" + Permissions.ALL.text())
            + "\377"
            + "\0".repeat(8));
  }

  private static String rdbString(String text) {
    return "\100" + (char) text.length() + text; // a 14-bit length
  }

  private static void assertRequired(NodesInProcess nodes, String password, String previous) {
    for (String name : nodes.names()) {
      try (RespClient client = new RespClient(nodes.port(name, "client"))) {
        assertThat(client.expect("PING", NOAUTH).call("AUTH " + previous)).contains("WRONGPASS");
        client.expect("AUTH " + password, "OK");
      }
    }
  }

  @Test
  void concurrentResetsSucceedAndReportTheValuesInForce() throws Exception {
    Map<String, List<String>> changedAndDefault =
        Map.of(
            "protected-mode", List.of("no", "yes"),
            "flotilla-rebuild-after", List.of("7", "1800"),
            "maxmemory-samples", List.of("9", "5"),
            "lfu-log-factor", List.of("3", "10"));
    try (NodesInProcess nodes = new NodesInProcess(directory, 1);
        ExecutorService threads = Executors.newCachedThreadPool()) {
      nodes.startAll();
      ManagedChannel channel =
          Grpc.newChannelBuilderForAddress(
                  "127.0.0.1", nodes.port("n1", "admin"), InsecureChannelCredentials.create())
              .build();
      try {
        AdminGrpc.AdminBlockingStub admin = AdminGrpc.newBlockingStub(channel);
        List<Future<?>> all =
            changedAndDefault.entrySet().stream()
                .<Future<?>>map(each ->
                    threads.submit(() ->
                        setAndReset(
                            admin, each.getKey(), each.getValue().get(0), each.getValue().get(1))))
                .toList();
        for (Future<?> each : all) {
          each.get();
        }
      } finally {
        channel.shutdownNow();
      }
    }
  }

  private static void setAndReset(
      AdminGrpc.AdminBlockingStub admin, String name, String changed, String defaultValue) {
    for (int round = 0; round < 5; round++) {
      admin.setConfig(SetConfigRequest.newBuilder().setName(name).setValue(changed).build());
      ResetConfigResponse reset =
          admin.resetConfig(ResetConfigRequest.newBuilder().setName(name).build());
      assertThat(reset.getPreviousValue()).isEqualTo(changed);
      assertThat(reset.getDefaultValue()).isEqualTo(defaultValue);
      Setting shown =
          admin.getConfig(GetConfigRequest.newBuilder().setPattern(name).build()).getSettings(0);
      assertThat(shown.getValue()).isEqualTo(defaultValue);
      assertThat(shown.getDefaultValue()).isEqualTo(defaultValue);
    }
  }
}
