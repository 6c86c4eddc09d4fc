package io.flotilla.node.admin;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.search.IndexReports;
import io.flotilla.node.search.ReplicaIndexStatus;
import io.flotilla.proto.admin.SearchIndexStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.LocalStatusResponse;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;

final class IndexStatusesTest {
  private static final GroupId GROUP = new GroupId(new UUID(1, 1));
  private static final String NAME = "a,b=\"\r\n\u00ff\\";
  private static final String SHOWN = "a\\x2cb\\x3d\\x22\\x0d\\x0a\\xff\\x5c";

  private final Map<String, LocalStatusResponse> nodes = new HashMap<>();

  private void report(String node, long documents, double progress, String error) {
    LocalStatusResponse.Builder response = LocalStatusResponse.newBuilder();
    response.getNodeBuilder().setName(node);
    response.addSearchIndexes(
        IndexReports.of(
            new ReplicaIndexStatus(GROUP, NAME, documents, 1, 100, progress, 2, 0, error)));
    nodes.put(node, response.build());
  }

  private SearchIndexStatus status() {
    MetadataState.Builder state = MetadataState.newBuilder();
    state.addSearchIndexesBuilder().setName(ByteString.copyFrom(NAME, ISO_8859_1));
    ShardStatus.Builder shard = ShardStatus.newBuilder();
    shard.getGroupBuilder().setGroupId(GROUP.toString()).setLeaderId("n1");
    return IndexStatuses.of(state.build(), List.of(shard.build()), nodes).getFirst();
  }

  @Test
  void documentsAreTheLeadersAndTheRestCoversAllReplicas() {
    report("n1", 7, 1, "");
    report("n2", 6, 0.999, "");

    assertThat(status())
        .isEqualTo(
            SearchIndexStatus.newBuilder()
                .setName(SHOWN)
                .setDocuments(7)
                .setIndexingFailures(1)
                .setPercentBuilt(99)
                .setFileBytes(200)
                .setPendingKeys(4)
                .build());
    assertThat(IndexStatuses.warnings(nodes.values())).isEmpty();
  }

  @Test
  void failedIndexIsAWarningAndHasNoKnownSize() {
    report("n1", 0, 0, "No space left on device");
    report("n2", 6, 1, "");

    assertThat(status().getDocumentsUnknown()).isTrue();
    assertThat(status().getFailedReplicas()).isEqualTo(1);
    assertThat(IndexStatuses.warnings(nodes.values()))
        .singleElement()
        .asString()
        .contains(SHOWN, "node n1", "No space left");
  }
}
