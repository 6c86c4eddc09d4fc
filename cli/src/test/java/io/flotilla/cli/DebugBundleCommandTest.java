package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.GetConfigResponse;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.Setting;
import io.flotilla.proto.admin.StatusRequest;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Collects bundles from older and absent nodes. {@code DebugBundleTest} uses real ones. */
final class DebugBundleCommandTest {
  private static final List<String> NAMES = List.of("n1", "../n2", "n3");

  @TempDir private Path directory = Path.of("");
  @AutoClose private final InProcessNetwork network = new InProcessNetwork();
  private final StringWriter output = new StringWriter();

  /** A node of a release without GetDiagnostics. */
  private static final class OlderNode extends AdminGrpc.AdminImplBase {
    private final String name;

    OlderNode(String name) {
      this.name = name;
    }

    @Override
    public void identify(IdentifyRequest request, StreamObserver<Identity> to) {
      to.onNext(Identity.newBuilder().setNodeId(name).setName(name).build());
      to.onCompleted();
    }

    @Override
    public void status(StatusRequest request, StreamObserver<ClusterStatus> to) {
      ClusterStatus.Builder status = ClusterStatus.newBuilder();
      for (int i = 0; i < NAMES.size(); i++) {
        status.addNodes(
            NodeStatus.newBuilder()
                .setName(NAMES.get(i))
                .setAdmin(new HostPort("node", i + 1).toEndpoint()));
      }
      to.onNext(status.build());
      to.onCompleted();
    }

    @Override
    public void listOperations(
        ListOperationsRequest request, StreamObserver<ListOperationsResponse> to) {
      if (request.getLocalOnly()) {
        to.onNext(ListOperationsResponse.getDefaultInstance());
        to.onCompleted();
      } else {
        to.onError(Status.FAILED_PRECONDITION.withDescription("no quorum").asException());
      }
    }

    @Override
    public void getConfig(GetConfigRequest request, StreamObserver<GetConfigResponse> to) {
      to.onNext(
          GetConfigResponse.newBuilder()
              .addSettings(Setting.newBuilder().setName("requirepass").setValue("hunter2"))
              .addSettings(Setting.newBuilder().setName("admin.token-file").setValue("/etc/token"))
              .build());
      to.onCompleted();
    }
  }

  private void start(int port) throws IOException {
    OlderNode node = new OlderNode(NAMES.get(port - 1));
    network.serve("node:" + port, node);
    network.serve("alias:" + port, node);
  }

  private int execute(String... args) {
    return network.execute(
        output, output, Map.of("FLOTILLA_ENDPOINTS", "alias:1"), directory, args);
  }

  @Test
  void olderAndUnreachableNodesAreListed() throws IOException {
    start(1);
    start(2);

    assertThat(execute("debug-bundle", "d.zip")).as("%s", output).isZero();
    assertThat(output.toString())
        .contains("of 2 nodes")
        .contains("n1: No metrics, threads and log: the node runs an older version.")
        .contains("n3: Cannot connect to node:3");
    try (FileSystem zip = FileSystems.newFileSystem(directory.resolve("d.zip"))) {
      assertThat(Files.readString(zip.getPath("flotilla-debug/nodes/___n2/settings.json")))
          .contains("/etc/token", "requirepass")
          .doesNotContain("hunter2");
      assertThat(zip.getPath("flotilla-debug/nodes/n1/operations.json")).exists();
      assertThat(Files.readString(zip.getPath("flotilla-debug/summary.json")))
          .contains("older version", "\"responded\" : false");
    }
  }

  @Test
  void noFileIsLeftIfNoNodeResponds() {
    assertThat(execute("debug-bundle", "d.zip")).isEqualTo(ExitCode.UNREACHABLE.number());
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void existingFileIsReplacedOnlyOnRequest() throws IOException {
    start(1);
    Path file = Files.writeString(directory.resolve("d.zip"), "precious");

    assertThat(execute("debug-bundle", "d.zip")).isEqualTo(ExitCode.USAGE.number());
    assertThat(file).hasContent("precious");
    assertThat(execute("debug-bundle", "d.zip", "--overwrite")).isZero();
    assertThat(Files.readAllBytes(file)).startsWith('P', 'K');
  }
}
