package io.flotilla.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import java.util.UUID;
import org.junit.jupiter.api.Test;

final class DigestResultsTest {
  private static final GroupId GROUP = new GroupId(new UUID(1, 2));

  @Test
  void checkThatASnapshotSkippedIsCanceled() {
    DigestResults results = new DigestResults();
    results.onRestored(GROUP, 100);

    assertThat(results.at(GROUP, 7, 100))
        .isCompletedWithValueMatching(ConsistencyCheckResult::isCanceled);
    assertThat(results.at(GROUP, 8, 101)).isNotDone();
    assertThat(results.at(GROUP, 9, 0)).as("unknown index").isNotDone();
  }
}
