package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.StatusRequest;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code node join} and {@code node trim} against a fake cluster. */
final class MembershipCommandTest {
  @TempDir private Path directory = Path.of("");
  @AutoClose private final InProcessNetwork network = new InProcessNetwork();
  private final List<String> members = new CopyOnWriteArrayList<>(List.of("db-0", "db-1", "db-2"));
  private volatile boolean ignoresChanges;
  private volatile boolean losesResponses;

  @BeforeEach
  void startNodes() throws IOException {
    network.serve("db-0:1", new FakeNode("db-0"));
    network.serve("db-3:1", new FakeNode("db-3"));
  }

  @Test
  void joinAndTrimCanBeRepeated() {
    run(ExitCode.OK, "node join db-3:1");
    run(ExitCode.OK, "node join db-3:1");
    assertThat(members).containsExactly("db-0", "db-1", "db-2", "db-3");
    run(ExitCode.OK, "node trim db 2");
    run(ExitCode.OK, "node trim db 2");
    assertThat(members).containsExactly("db-0", "db-1");
  }

  @Test
  void jsonListsTheMembersWithoutTheProgress() {
    assertThat(json("node join db-3:1"))
        .isEqualToIgnoringWhitespace("{\"members\":[\"db-0\",\"db-1\",\"db-2\",\"db-3\"]}");
    assertThat(json("node trim db 1")).isEqualToIgnoringWhitespace("{\"members\":[\"db-0\"]}");
  }

  @Test
  void successfulAdditionOfAnotherNodeDoesNotEndJoin() {
    ignoresChanges = true;
    assertThat(run(ExitCode.PARTIALLY_APPLIED, "node join db-3:1 --retry-for 1ms"))
        .contains("db-3 has not been added yet");
  }

  @Test
  void joinIgnoresAnotherNodeAtItsAddress() throws IOException {
    network.serve("db-4:1", new FakeNode("db-3"));
    assertThat(run(ExitCode.REFUSED, "node join db-4:1 --retry-for 1ms"))
        .contains("advertises db-3:1");
    assertThat(members).hasSize(3);
  }

  @Test
  void trimPlansAgainAfterUnknownOutcome() {
    losesResponses = true;
    assertThat(run(ExitCode.OK, "node trim db 2")).contains("waiting: ");
    assertThat(members).containsExactly("db-0", "db-1");
  }

  @Test
  void trimKeepsAtLeastOneNode() {
    run(ExitCode.USAGE, "node trim db 0");
    assertThat(members).hasSize(3);
  }

  private String run(ExitCode expected, String line) {
    return network.run("db-0:1", directory, expected.number(), line);
  }

  /** Returns the standard output of a successful command. */
  private String json(String line) {
    StringWriter out = new StringWriter();
    String[] arguments = (line + " -e db-0:1 -o json").split(" ");
    assertThat(network.execute(out, new StringWriter(), Map.of(), directory, arguments)).isZero();
    return out.toString();
  }

  private static <T> void reply(StreamObserver<T> observer, T response) {
    observer.onNext(response);
    observer.onCompleted();
  }

  /** A node whose name is also its ID and its host. */
  private final class FakeNode extends AdminGrpc.AdminImplBase {
    private final String name;

    FakeNode(String name) {
      this.name = name;
    }

    @Override
    public void identify(IdentifyRequest request, StreamObserver<Identity> observer) {
      Identity.Builder node = Identity.newBuilder().setName(name).setNodeId(name);
      node.getAdminBuilder().setHost(name).setPort(1);
      reply(observer, node.setClusterId(members.contains(name) ? "cluster" : "").build());
    }

    @Override
    public void status(StatusRequest request, StreamObserver<ClusterStatus> observer) {
      ClusterStatus.Builder status = ClusterStatus.newBuilder().setClusterId("cluster");
      status.getMetadataBuilder().setLeaderId("db-0");
      members.forEach(
          each -> status.addNodesBuilder().setName(each).setNodeId(each).setReachable(true));
      reply(observer, status.build());
    }

    @Override
    public void listOperations(
        ListOperationsRequest request, StreamObserver<ListOperationsResponse> observer) {
      reply(observer, ListOperationsResponse.getDefaultInstance());
    }

    @Override
    public void reshape(ReshapeRequest request, StreamObserver<OperationStatus> observer) {
      if (!ignoresChanges) {
        members.remove(request.getRemoveNode());
        request.getAddNodes().getAdminsList().stream()
            .filter(admin -> !members.contains(admin.getHost()))
            .forEach(admin -> members.add(admin.getHost()));
      }
      if (losesResponses) {
        observer.onError(Status.UNAVAILABLE.asException());
      } else {
        reply(
            observer,
            OperationStatus.newBuilder().setState(OperationState.OPERATION_STATE_DONE).build());
      }
    }
  }
}
