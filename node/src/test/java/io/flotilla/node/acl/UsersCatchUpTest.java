package io.flotilla.node.acl;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.node.session.ClientRegistry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class UsersCatchUpTest {
  @ParameterizedTest
  @CsvSource({
    "same same same down down, true",
    "same same down down down, false",
    "same same down down, false",
    "same same same same other, false"
  })
  void withoutMetadataQuorumAMajorityMustAgreeAndNoNodeDiffer(String nodes, boolean confirmed) {
    LocalAclUsers users =
        new LocalAclUsers("self", MetadataState.getDefaultInstance(), saved -> {}, Runnable::run);
    users.markOutdated();
    List<Node> members =
        Stream.of(nodes.split(" ")).map(id -> Node.newBuilder().setId(id).build()).toList();
    UsersCatchUp catchUp =
        new UsersCatchUp(
            users,
            new ClientRegistry(),
            () -> members,
            node ->
                switch (node.getId()) {
                  case "same" -> users.digest();
                  case "down" -> ByteString.EMPTY;
                  default -> ByteString.copyFromUtf8("other");
                },
            Runnable::run);

    assertThat(catchUp.observe(CompletableFuture.failedFuture(new IllegalStateException())))
        .isCompletedExceptionally();
    assertThat(users.areOutdated()).isNotEqualTo(confirmed);
    assertThat(users.cannotBeConfirmed()).isNotEqualTo(confirmed);
  }
}
