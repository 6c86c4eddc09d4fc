package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.proto.follow.KeyName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class CheckpointFileTest {
  @Test
  void keepsBinaryKeyNames(@TempDir Path directory) {
    CheckpointFile file = new CheckpointFile(directory.resolve("state"));
    KeyName key = KeyName.newBuilder().setName(ByteString.fromHex("ff000a22")).build();
    file.update(state -> state.setClusterId("c").addPending(key));
    assertThat(new CheckpointFile(file.path()).get().getPendingList()).containsExactly(key);
  }

  @Test
  void otherFilesAreRejectedWithoutQuotingThem(@TempDir Path directory) throws IOException {
    for (String content : List.of("", "secret: 1", "REDIS0010\0")) {
      Path path = Files.writeString(directory.resolve("other"), content);
      assertThatThrownBy(() -> new CheckpointFile(path))
          .hasMessageContaining("--checkpoint")
          .hasMessageNotContaining("secret");
    }
  }
}
