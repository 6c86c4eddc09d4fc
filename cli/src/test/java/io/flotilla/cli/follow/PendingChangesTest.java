package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.follow.KeyName;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class PendingChangesTest {
  private final PendingChanges changes =
      new PendingChanges(new DatabaseMapping(List.of(3L), false, false), 10_000, Map.of());

  @Test
  void repeatedAndUnselectedKeysTakeNoMemory() {
    for (int i = 0; i < 10_000; i++) {
      changes.keyChanged(3, ByteString.copyFromUtf8("hot"));
      changes.keyChanged(0, ByteString.copyFromUtf8("other:" + i));
    }
    changes.databaseFlushed(0);
    assertThat(changes.take())
        .containsExactly(KeyName.newBuilder().setName(ByteString.copyFromUtf8("hot")).build());
    assertThat(changes.needsScan()).isFalse();
  }

  @Test
  void overflowReplacesTheNamesWithScan() {
    for (int i = 0; i < 10_000; i++) {
      changes.keyChanged(3, ByteString.copyFromUtf8("key:" + i));
      assertThat(changes.size()).isLessThan(100);
    }
    assertThat(changes.takeScanCause()).contains("more than fits in memory");
  }
}
