package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ReplicaFilesTest {
  @Test
  void interruptedReadIsNotDamage() {
    for (IOException interrupt :
        List.of(
            new ClosedByInterruptException(),
            new InterruptedIOException(),
            new IOException("cannot read", new ClosedByInterruptException()))) {
      assertThatThrownBy(() -> ReplicaFiles.throwUnlessDamage(interrupt))
          .isInstanceOf(InaccessibleStorageException.class)
          .hasMessageContaining("interrupted");
    }
  }

  @Test
  void failedReadIsDamage() throws IOException {
    assertThat(ReplicaFiles.unreadable(Path.of("log"), new IOException("Input/output error")))
        .hasMessageContaining("log cannot be read");
  }
}
