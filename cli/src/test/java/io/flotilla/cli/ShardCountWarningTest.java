package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.StatusRequest;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests when adding a shard warns that a node leads more shards than it has event loops. */
final class ShardCountWarningTest {
  @Test
  void warnsOnceTheSmallestNodeHasTooFewEventLoops() throws IOException {
    assertThat(errors(5, List.of(4, 2, 4), "add")).isEmpty();
    assertThat(errors(6, List.of(4, 2, 4), "add"))
        .contains("with 7 shards, a node leads up to 3, but n2 has 2 event loops")
        .contains("use at most 6");
    assertThat(errors(3, List.of(1, 1, 1), "split", "0")).contains("n1 has 1 event loop ");
  }

  @Test
  void ignoresNodesThatReportNoEventLoops() throws IOException {
    assertThat(errors(2, List.of(1, 0, 1), "add")).isEmpty();
    assertThat(errors(16, List.of(0, 0, 0), "add")).isEmpty();
  }

  @Test
  void removingShardDoesNotWarn() throws IOException {
    assertThat(errors(16, List.of(1, 1, 1), "remove", "3")).isEmpty();
  }

  /** Returns the standard error of a dry run of {@code flotilla shard}, which must succeed. */
  private static String errors(int shards, List<Integer> eventLoops, String... command)
      throws IOException {
    ClusterStatus.Builder status =
        ClusterStatus.newBuilder()
            .addAllShards(Collections.nCopies(shards, ShardStatus.getDefaultInstance()));
    for (int loops : eventLoops) {
      status.addNodes(
          NodeStatus.newBuilder().setName("n" + (status.getNodesCount() + 1)).setEventLoops(loops));
    }
    StringWriter err = new StringWriter();
    try (InProcessNetwork network = new InProcessNetwork()) {
      network.serve("127.0.0.1:7300", new Admin(status.build()));
      Map<String, String> environment = Map.of("FLOTILLA_ENDPOINTS", "127.0.0.1:7300");
      String[] arguments = ("shard " + String.join(" ", command) + " --dry-run").split(" ", -1);
      int exitCode = network.execute(new StringWriter(), err, environment, Path.of(""), arguments);
      assertThat(exitCode).as("%s", err).isZero();
    }
    return err.toString();
  }

  private static final class Admin extends AdminGrpc.AdminImplBase {
    private final ClusterStatus status;

    Admin(ClusterStatus status) {
      this.status = status;
    }

    @Override
    public void identify(IdentifyRequest request, StreamObserver<Identity> to) {
      new FakeAdmin().identify(request, to);
    }

    @Override
    public void status(StatusRequest request, StreamObserver<ClusterStatus> to) {
      to.onNext(status);
      to.onCompleted();
    }

    @Override
    public void reshape(ReshapeRequest request, StreamObserver<OperationStatus> to) {
      to.onNext(OperationStatus.getDefaultInstance());
      to.onCompleted();
    }
  }
}
