package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.clusterwide.Unconfirmed;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.metadata.AmbiguousConflictException;
import io.flotilla.node.metadata.FakeLog;
import io.flotilla.node.metadata.LocalMetadata;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.SettingsHandler;
import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.proto.admin.ResetConfigRequest;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.SetConfigResponse;
import io.flotilla.proto.admin.Setting;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.PutSetting;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Changes of a setting whose first attempt gets no reply while another client makes a change. */
final class ConfigHandlersTest {
  private static final String NAME = "maxmemory-samples";

  @AutoClose private final LocalMetadata metadata = new LocalMetadata();
  private final ClusterContext cluster =
      new ClusterContext(FakeLog.GROUP, metadata.group::state, metadata.hints, metadata.client);
  private final ConfigHandlers handlers =
      new ConfigHandlers(
          new NoNodeSettings(), changes -> Unconfirmed.error("committed", List.of("n3"), "differ"));

  @Test
  void restrictionFailsUnlessAllNodesConfirmIt() {
    metadata.log.applies = true;
    SetConfigRequest.Builder request = SetConfigRequest.newBuilder().setName("protected-mode");
    assertThat(handlers.set(cluster, request.setValue("no").build()).getValue()).isEqualTo("no");

    assertThatThrownBy(() -> handlers.set(cluster, request.setValue("yes").build()))
        .hasMessageContaining("node n3 has not confirmed");
    assertThatThrownBy(() ->
            handlers.reset(
                cluster, ResetConfigRequest.newBuilder().setName("protected-mode").build()))
        .hasMessageContaining("node n3 has not confirmed");
  }

  @Test
  void changeIsRetriedIfAnotherSettingChanged() {
    assertThat(setDuringChangeOf("lfu-log-factor").getPreviousValue()).isEqualTo("6");
    assertThat(handlers.matching(cluster, NAME).getSettings(0).getValue()).isEqualTo("9");
  }

  @Test
  void outcomeIsUnknownIfTheSameSettingChanged() {
    assertThatThrownBy(() -> setDuringChangeOf(NAME))
        .hasCauseInstanceOf(AmbiguousConflictException.class);
    assertThat(handlers.matching(cluster, NAME).getSettings(0).getValue()).isEqualTo("7");
  }

  private SetConfigResponse setDuringChangeOf(String other) {
    put(NAME, "6");
    SetConfigRequest request = SetConfigRequest.newBuilder().setName(NAME).setValue("9").build();
    CompletableFuture<SetConfigResponse> response =
        CompletableFuture.supplyAsync(
            () -> handlers.set(cluster, request), Thread::startVirtualThread);
    await()
        .until(() -> {
          Proposal next = metadata.log.proposed.poll();
          if (next != null && MetadataEntry.parseFrom(next.entry().duplicate()).hasBarrier()) {
            metadata.log.apply(next);
          } else if (next != null && !metadata.log.applies) {
            put(other, "7");
            metadata.log.applies = true;
            next.unknown("no reply");
          }
          return response.isDone();
        });
    return response.join();
  }

  private void put(String name, String value) {
    metadata.log.apply(
        MetadataEntry.newBuilder()
            .setPutSetting(PutSetting.newBuilder().setName(name).setValue(value))
            .build());
  }

  private static final class NoNodeSettings implements SettingsHandler {
    @Override
    public List<Setting> nodeSettings() {
      return List.of();
    }

    @Override
    public ImportUsersResponse importUsers(String file, boolean replaceAuthentication) {
      throw new AssertionError("unexpected import");
    }
  }
}
