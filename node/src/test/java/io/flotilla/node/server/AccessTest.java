package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.flotilla.proto.text.AdminTokens;
import io.grpc.CallOptions;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What each admin token may do at a running node, and what the audit log says about it. */
@Tag("cluster")
final class AccessTest {
  private static final String VIEWER = "token-of-the-viewer";
  private static final String OPERATOR = "token-of-the-operator";
  private static final String SET_CONFIG = AdminGrpc.getSetConfigMethod().getFullMethodName();
  private static final Message NO_FIELDS = Empty.getDefaultInstance();

  private final Path operators;
  private final NodesInProcess nodes;
  private final ManagedChannel channel;

  AccessTest(@TempDir Path directory) throws IOException, InterruptedException {
    operators =
        Files.writeString(
            directory.resolve("operators"),
            "grafana viewer " + VIEWER + "\nops operator " + OPERATOR + "\n");
    nodes =
        new NodesInProcess(directory, 1)
            .withPlainPorts()
            .withLongDeadlines()
            .with("cluster.shards", "2")
            .with("admin.token-file", "" + Files.writeString(directory.resolve("token"), "secret"))
            .with("admin.operators-file", "" + operators);
    nodes.startAll();
    channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port("n1", "admin"))
            .usePlaintext()
            .build();
    await()
        .ignoreExceptions()
        .untilAsserted(() -> {
          try (RespClient client = plainClient()) {
            client.expect("MSET acme:{a} v acme:{b} v", "OK");
          }
        });
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    nodes.close();
  }

  private RespClient plainClient() {
    return new RespClient(nodes.port("n1", "plain"));
  }

  private Status.Code call(String method, String token, Message request) {
    Metadata headers = new Metadata();
    if (!token.isEmpty()) {
      headers.put(GrpcNodeClient.AUTHORIZATION, "Bearer " + token);
    }
    MethodDescriptor.Marshaller<Message> bytes = ProtoUtils.marshaller(NO_FIELDS);
    try {
      ClientCalls.blockingServerStreamingCall(
              ClientInterceptors.intercept(
                  channel, MetadataUtils.newAttachHeadersInterceptor(headers)),
              MethodDescriptor.newBuilder(bytes, bytes)
                  .setFullMethodName(method)
                  .setType(MethodDescriptor.MethodType.SERVER_STREAMING)
                  .build(),
              CallOptions.DEFAULT,
              request)
          .forEachRemaining(response -> {});
      return Status.Code.OK;
    } catch (StatusRuntimeException e) {
      return e.getStatus().getCode();
    }
  }

  private HttpResponse<String> get(String path, String token) throws Exception {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + nodes.port("n1", "http") + path));
    if (!token.isEmpty()) {
      request.header("Authorization", "Bearer " + token);
    }
    try (HttpClient http = HttpClient.newHttpClient()) {
      return http.send(request.build(), HttpResponse.BodyHandlers.ofString());
    }
  }

  @Test
  void everyMethodNeedsATokenAndAViewerOnlyReadsTheStatus() {
    List<String> methods = nodes.node("n1").adminServer().methodNames();

    assertThat(methods).allMatch(each -> call(each, "", NO_FIELDS) == Status.Code.UNAUTHENTICATED);
    assertThat(methods)
        .filteredOn(each -> call(each, VIEWER, NO_FIELDS) != Status.Code.PERMISSION_DENIED)
        .map(each -> each.substring(each.lastIndexOf('.') + 1))
        .containsExactlyInAnyOrder(
            "Admin/Identify",
            "Admin/Status",
            "Admin/ListNodes",
            "Admin/ListShards",
            "Admin/ListSlots",
            "Admin/ListOperations",
            "Admin/GetConfig",
            "Admin/GetUpgrade",
            "Archiving/Status");
    assertThat(methods)
        .filteredOn(each -> each.startsWith(NodeLinkGrpc.SERVICE_NAME))
        .isNotEmpty()
        .allMatch(each -> call(each, OPERATOR, NO_FIELDS) == Status.Code.PERMISSION_DENIED);
  }

  @Test
  void operatorIsRevokedWithoutARestartEvenByAFileWithAMistake() throws Exception {
    assertThat(call(SET_CONFIG, OPERATOR, NO_FIELDS))
        .isNotIn(Status.Code.UNAUTHENTICATED, Status.Code.PERMISSION_DENIED);

    Files.writeString(operators, "grafana viewer " + VIEWER + "\nops\n");

    await().until(() -> call(SET_CONFIG, OPERATOR, NO_FIELDS) == Status.Code.UNAUTHENTICATED);
    assertThat(get("/console/state", OPERATOR).statusCode()).isEqualTo(401);
    assertThat(get("/console/state", VIEWER).statusCode()).isEqualTo(200);
  }

  @Test
  void tokenOfALinkOnlyViews() throws Exception {
    for (String token : List.of("secret", OPERATOR)) {
      String ofLink = AdminTokens.forViewing(token);
      assertThat(get("/console/state", ofLink).statusCode()).isEqualTo(200);
      assertThat(call(SET_CONFIG, ofLink, NO_FIELDS)).isEqualTo(Status.Code.PERMISSION_DENIED);
    }
  }

  @Test
  void metricsShowUsersNamesOnlyWithAToken() throws Exception {
    try (RespClient client = plainClient()) {
      client.expect("FT.CREATE acmeindex PREFIX 1 doc: SCHEMA title TEXT", "OK");
      for (int i = 0; i < 100; i++) { // A rarer prefix is never shown.
        client.expect("MSET acme:{a} v acme:{b} v", "OK");
      }
    }
    await()
        .untilAsserted(() ->
            assertThat(get("/metrics", VIEWER).body()).contains("\"acme:\"", "\"acmeindex\""));

    for (String token : List.of("", "wrong")) {
      assertThat(get("/metrics", token).body())
          .contains("flotilla_commands_total")
          .doesNotContain("acme");
    }
  }

  @Test
  void auditLogSaysWhoDidWhatWithoutSecrets() throws IOException {
    try (RespClient client = plainClient()) {
      client.expect("ACL SETUSER shop on >hunter2 +@all -acl ~*", "OK");
      assertThat(client.call("AUTH hunter2 shop")).contains("WRONGPASS");
      client.expect("AUTH shop hunter2", "OK");
      assertThat(client.call("ACL DELUSER shop")).contains("NOPERM");
      client.expect("SELECT 2", "OK");
      client.expect("MULTI", "OK").expect("SELECT 3", "QUEUED").expect("FLUSHDB", "QUEUED");
      client.expect("EXEC", "[OK, OK]").expect("CONFIG SET requirepass hunter2", "OK");
      client.call("CONFIG GET requirepass");
      client.call("CONFIG SET hunter2");
    }
    try (RespClient anonymous = plainClient()) {
      assertThat(anonymous.call("SWAPDB")).contains("wrong number");
    }
    SetConfigRequest set =
        SetConfigRequest.newBuilder().setName("protected-mode").setValue("yes").build();
    assertThat(call(SET_CONFIG, VIEWER, set)).isEqualTo(Status.Code.PERMISSION_DENIED);
    assertThat(call(SET_CONFIG, OPERATOR, set)).isEqualTo(Status.Code.OK);
    assertThat(call(AdminGrpc.getBackupMethod().getFullMethodName(), "secret", NO_FIELDS))
        .isEqualTo(Status.Code.OK);

    await()
        .ignoreExceptions()
        .untilAsserted(() ->
            assertThat(records("actions.log"))
                .containsExactly(
                    "default,acl|setuser,shop,ok",
                    "shop,flushdb,3,ok",
                    "shop,config|set,requirepass,ok",
                    "shop,config|set,,ERR",
                    "ops,Admin/SetConfig,protected-mode,ok",
                    "admin,Admin/Backup,,started",
                    "admin,Admin/Backup,,ok"));
    assertThat(records("refusals.log"))
        .containsExactly(
            ",auth,,WRONGPASS",
            "shop,acl|deluser,shop,NOPERM",
            ",swapdb,,NOAUTH",
            "grafana,Admin/SetConfig,,PERMISSION_DENIED");
  }

  @Test
  void refusedReplicaIsAuditedWithTheCommandThatItSent() {
    for (String command : List.of("SYNC", "PSYNC ? -1")) {
      try (RespClient replica = new RespClient(nodes.port("n1", "client"))) {
        replica.expect("REPLCONF listening-port 6379", "OK");
        assertThat(replica.call(command)).contains("only a plain port");
      }
    }

    await()
        .ignoreExceptions()
        .untilAsserted(() ->
            assertThat(records("actions.log"))
                .containsExactly(
                    "default,sync,,started",
                    "default,sync,,not-run",
                    "default,psync,,started",
                    "default,psync,,not-run"));
  }

  @Test
  void auditLogHasTheFlushesOfScriptsAtBothPorts() throws IOException {
    try (RespClient plain = plainClient();
        RespClient cluster = new RespClient(nodes.port("n1", "client"))) {
      cluster.expect("EVAL return(redis.call('get',KEYS[1])) 1 none", "nil");
      cluster.expect("EVAL return(redis.call('flushdb')) 1 {a}", "OK");
      plain.expect("EVAL return(redis.call('flushall')) 0", "OK");
      plain.expect("SELECT 1", "OK").expect("MULTI", "OK");
      plain.expect("EVAL return(redis.call('flushdb')) 0", "QUEUED").expect("EXEC", "[OK]");
    }

    await()
        .ignoreExceptions()
        .untilAsserted(() ->
            assertThat(records("actions.log"))
                .containsExactly(
                    "default,flushdb,script,called",
                    "default,flushall,script,called",
                    "default,flushdb,script,called"));
  }

  /** The identity, action, target and outcome of each line that has a time and this address. */
  private List<String> records(String file) throws IOException {
    String format =
        """
        \\{"time":"\\S+Z","identity":"(.*)","address":"127.0.0.1:\\d+","action":"(.*)",\
        "target":"(.*)","outcome":"(.*)"}\
        """;
    return Files.readAllLines(nodes.directory("n1").resolve("audit").resolve(file)).stream()
        .map(line -> line.replaceFirst(format, "$1,$2,$3,$4"))
        .toList();
  }
}
