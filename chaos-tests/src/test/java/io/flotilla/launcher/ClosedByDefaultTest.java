package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.Empty;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Processes;
import io.flotilla.testing.redis.RespSocket;
import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Starts a node as each installation does, and tries every port and admin method without a secret.
 * Only the ports' numbers and the files' locations differ from the installation's.
 */
@Tag("cluster")
@EnabledOnOs(OS.LINUX)
final class ClosedByDefaultTest {
  /** All that needs no secret, apart from the console's static files. */
  private static final Set<String> OPEN_PATHS = Set.of("health/live", "health/ready", "metrics");

  /** In the order of their ports in {@code flotilla up}. */
  private static final List<String> LISTENERS =
      List.of("client", "raft", "peer", "admin", "http", "plain", "sentinel");

  private static final String INIT =
      "\"$LAUNCHER\" node ${CONFIG:+--config \"$CONFIG\"} &>node.log & echo $! >pid\n"
          + "\"$LAUNCHER\" init \"$FLOTILLA_SET_LISTEN_ADMIN\" --token \"$(<\"$TOKEN\")\"";

  /** The secrets that Kubernetes or Compose would mount, with the variables of their file. */
  private static final String MOUNTED =
      """
      umask 077; mkdir secrets; echo token >secrets/token; echo password >secrets/password
      export $(sed -nE 's,^ *(- . name: )?(FLOTILLA_SET_[A-Z_]+_FILE).*/(secrets/[a-z]+).*,\\2=\\3,p' "$ROOT/deploy/%s")
      export FLOTILLA_SET_NODE_NAME=n1 TOKEN=secrets/token
      ln -s token secrets/admin.token
      """;

  enum Installation {
    UP(
        """
        unset "${!FLOTILLA_SET_@}"
        "$LAUNCHER" up --nodes 1 --plain --port "$PORT"
        cut -d ' ' -f 1 .flotilla/n1/node.pid >pid
        ln -s .flotilla/n1 secrets
        """),
    PACKAGE(
        """
        mkdir secrets
        sed "s,/etc/flotilla,$PWD/secrets," "$ROOT/deploy/systemd/node.yaml" >node.yaml
        source <(sed -n "s,/etc/flotilla,secrets,; s,-g flotilla,,; /^create_token() /,/^}/p" "$ROOT/deploy/package/deb/postinst")
        create_token
        CONFIG=node.yaml TOKEN=secrets/admin.token
        """
            + INIT),
    IMAGE(
        """
        mkdir secrets
        export FLOTILLA_TOKEN_FILE=secrets/admin.token FLOTILLA_SET_ADVERTISE_ADMIN=$FLOTILLA_SET_LISTEN_ADMIN
        for name in CLIENT RAFT PEER HTTP; do
          listen=FLOTILLA_SET_LISTEN_$name && export "FLOTILLA_SET_ADVERTISE_$name=${!listen}"
        done
        "$ROOT/deploy/entrypoint" node &>node.log &
        until "$LAUNCHER" status -e "$FLOTILLA_SET_LISTEN_ADMIN"; do kill -0 $!; done
        tr -d ' ' <"/proc/$!/task/$!/children" >pid
        """),
    COMPOSE(MOUNTED.formatted("compose.yaml") + INIT),
    CHART(MOUNTED.formatted("kubernetes.yaml") + INIT);

    private final String start;

    Installation(String start) {
      this.start = start;
    }
  }

  private final int firstPort = TestPorts.plainCluster(1);

  @TempDir private Path scratch = Path.of("");

  @AfterEach
  void killNode() throws IOException {
    if (Files.exists(scratch.resolve("pid"))) {
      Processes.kill(ProcessHandle.of(pid()).stream().toList());
    }
  }

  private long pid() throws IOException {
    return Long.parseLong(Files.readString(scratch.resolve("pid")).strip());
  }

  private int port(String listener) {
    return firstPort + 100 * LISTENERS.indexOf(listener);
  }

  @ParameterizedTest
  @EnumSource
  void noPortIsWeakerThanTheClientPort(Installation installation) throws Exception {
    start(installation);
    Path token = scratch.resolve("secrets/admin.token");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(token))).endsWith("---");
    await().until(() -> get("health/ready").statusCode() == 200);
    assertThat(call("client", "CONFIG", "SET", "requirepass", "secret")).matches("\\+OK|-NOAUTH.*");

    await()
        .untilAsserted(() ->
            assertThat(listeningPorts())
                .containsExactlyInAnyOrderElementsOf(LISTENERS.stream().map(this::port).toList()));
    assertThat(call("client", "GET", "key")).startsWith("-NOAUTH");
    assertThat(call("plain", "GET", "key")).startsWith("-NOAUTH");
    assertThat(call("sentinel", "GET", "key")).as("it has no data").startsWith("-");
    assertThat(get("metrics").body())
        .as("the Raft and peer ports")
        .containsPattern("(?m)^flotilla_secret_required\\S* 1");
    List<String> paths =
        find("get\\(`([\\w/]+)", "node/src/main/resources/io/flotilla/node/console/api.js");
    assertThat(paths).isNotEmpty();
    for (String path : Stream.concat(paths.stream(), OPEN_PATHS.stream()).toList()) {
      assertThat(get(path).statusCode()).as(path).isEqualTo(OPEN_PATHS.contains(path) ? 200 : 401);
    }
    ManagedChannel admin =
        Grpc.newChannelBuilder("127.0.0.1:" + port("admin"), InsecureChannelCredentials.create())
            .build();
    try {
      assertThat(adminMethods())
          .hasSizeGreaterThan(50)
          .allSatisfy(method ->
              assertThat(codeOf(admin, method)).as(method).isEqualTo(Status.Code.UNAUTHENTICATED));
    } finally {
      admin.shutdownNow();
    }
  }

  private void start(Installation installation) throws IOException, InterruptedException {
    Map<String, String> environment = new HashMap<>();
    environment.put("ROOT", Script.ROOT.toString());
    environment.put("LAUNCHER", Script.ROOT.resolve("bin/flotilla").toString());
    environment.put("PORT", Integer.toString(firstPort));
    environment.put("FLOTILLA_SET_NODE_DIRECTORY", scratch.resolve("data").toString());
    LISTENERS.forEach(name ->
        environment.put(
            "FLOTILLA_SET_LISTEN_" + name.toUpperCase(Locale.ROOT), "127.0.0.1:" + port(name)));
    String script = "unset FLOTILLA_{DIR,TOKEN,ENDPOINTS}\n" + installation.start;
    Script result = Script.run(scratch, environment, "bash", "-ec", script);
    assertThat(result.exitCode()).as(result.out() + result.err()).isZero();
  }

  /** Returns the ports on which the node's process listens, as the kernel reports them. */
  private Set<Integer> listeningPorts() throws IOException {
    Set<String> files = new HashSet<>();
    try (Stream<Path> descriptors = Files.list(Path.of("/proc/" + pid() + "/fd"))) {
      for (Path descriptor : descriptors.toList()) {
        try {
          files.add(Files.readSymbolicLink(descriptor).toString());
        } catch (NoSuchFileException closed) {
          // It was not a listener, because those stay open.
        }
      }
    }
    Set<Integer> ports = new HashSet<>();
    for (Path table : List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"))) {
      (Files.exists(table) ? Files.readAllLines(table) : List.<String>of())
          .stream()
              .map(line -> line.strip().split("[ :]+", -1))
              .filter(row -> row[5].equals("0A") && files.contains("socket:[" + row[13] + "]"))
              .forEach(row -> ports.add(Integer.parseInt(row[2], 16)));
    }
    return ports;
  }

  private static List<String> find(String regex, String file) throws IOException {
    return Pattern.compile(regex)
        .matcher(Files.readString(Script.ROOT.resolve(file)))
        .results()
        .map(match -> match.group(1))
        .toList();
  }

  /** Returns the methods of all services that the .proto files define. */
  private static List<String> adminMethods() throws IOException {
    List<String> methods = new ArrayList<>();
    try (Stream<Path> files = Files.list(Script.ROOT.resolve("proto/src/main/protobuf/flotilla"))) {
      for (Path file : files.toList()) {
        Map<String, String> latest = new HashMap<>();
        for (MatchResult each :
            Pattern.compile("(?m)^ *(package|service|rpc) ([\\w.]+)")
                .matcher(Files.readString(file))
                .results()
                .toList()) {
          latest.put(each.group(1), each.group(2));
          if (each.group(1).equals("rpc")) {
            methods.add(latest.get("package") + "." + latest.get("service") + "/" + each.group(2));
          }
        }
      }
    }
    return methods;
  }

  private static Status.Code codeOf(ManagedChannel channel, String method) {
    MethodDescriptor.Marshaller<Empty> empty = ProtoUtils.marshaller(Empty.getDefaultInstance());
    try {
      var unused =
          ClientCalls.blockingUnaryCall(
              channel,
              MethodDescriptor.newBuilder(empty, empty)
                  .setFullMethodName(method)
                  .setType(MethodDescriptor.MethodType.UNARY)
                  .build(),
              CallOptions.DEFAULT,
              Empty.getDefaultInstance());
      return Status.Code.OK;
    } catch (StatusRuntimeException e) {
      return e.getStatus().getCode();
    }
  }

  private String call(String listener, String... command) throws IOException {
    try (RespSocket socket = new RespSocket(port(listener), TestTimeouts.WAIT)) {
      return socket.call(command);
    }
  }

  private HttpResponse<String> get(String path) throws IOException, InterruptedException {
    URI uri = URI.create("http://127.0.0.1:" + port("http") + "/" + path);
    try (HttpClient http = HttpClient.newHttpClient()) {
      return http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
    }
  }
}
