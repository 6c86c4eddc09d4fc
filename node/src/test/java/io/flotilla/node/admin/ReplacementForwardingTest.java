package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.admin.AdminError;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class ReplacementForwardingTest {
  private final MetadataState.Builder state = MetadataState.newBuilder();
  private final Map<String, StatusRuntimeException> failures = new HashMap<>();
  private final List<String> called = new ArrayList<>();

  @Test
  void onlyEstablishedMembersCoordinate() {
    add("old", 1);
    add("joining", 2).setReplaces("old");
    add("joined", 3).setReplaces("retired");
    add("member", 4);

    assertThat(List.of("old", "joining", "joined", "member", "unknown"))
        .filteredOn(new ReplacementForwarding(state.build(), "old")::canCoordinate)
        .containsExactly("joined", "member");
  }

  @Test
  void emptyAndUnreachableNodesAreSkipped() {
    add("old", 1);
    add("empty", 2);
    add("down", 3);
    add("member", 4);
    add("last", 5);
    failures.put("empty", rejection(Status.FAILED_PRECONDITION, "unformed"));
    failures.put("down", Status.UNAVAILABLE.asRuntimeException());

    forwardFrom(1);

    assertThat(called).containsExactly("empty", "down", "member");
  }

  @Test
  void oldNodeAndItsSuccessorDoNotCallEachOther() {
    add("old", 1);
    add("joining", 2).setReplaces("old");
    add("member", 3);

    forwardFrom(1);
    forwardFrom(2);

    assertThat(called).containsExactly("member", "member");
  }

  @Test
  void addressThatJoiningNodeHasTakenIsNotCalled() {
    add("old", 1);
    add("lost", 2);
    add("joining", 2).setReplaces("lost");

    assertThatThrownBy(() -> forwardFrom(1)).hasMessageContaining("no other node is responding");
    assertThat(called).isEmpty();
  }

  @Test
  void rejectionByMemberIsFinal() {
    add("old", 1);
    add("member", 2);
    add("last", 3);
    StatusRuntimeException rejection = rejection(Status.UNAVAILABLE, "node-failed");
    failures.put("member", rejection);

    assertThatThrownBy(() -> forwardFrom(1)).isSameAs(rejection);
    assertThat(called).containsExactly("member");
  }

  private Node.Builder add(String id, int port) {
    return state.addNodesBuilder().setId(id).setName(id).setAdmin(address(port));
  }

  private void forwardFrom(int port) {
    new ReplacementForwarding(state.build(), "old")
        .forward(ClusterStatuses.endpoint(address(port)), this::call);
  }

  private void call(Node node) {
    called.add(node.getId());
    StatusRuntimeException failure = failures.get(node.getId());
    if (failure != null) {
      throw failure;
    }
  }

  private static Endpoint address(int port) {
    return Endpoint.newBuilder().setHost("127.0.0.1").setPort(port).build();
  }

  private static StatusRuntimeException rejection(Status status, String reason) {
    Metadata trailers = new Metadata();
    trailers.put(
        Metadata.Key.of("flotilla-error-bin", Metadata.BINARY_BYTE_MARSHALLER),
        AdminError.newBuilder().setReason(reason).build().toByteArray());
    return status.asRuntimeException(trailers);
  }
}
