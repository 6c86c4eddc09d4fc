package io.flotilla.bench.search;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class VectorsTest {
  @TempDir private Path directory = Path.of("");

  @Test
  void exactNeighborsHaveTheSmallestAnglesAndExcludeTheQueries() throws IOException {
    Vectors vectors = Vectors.read(fileOfPairs(50, 50, 1, 0.1f, 0, 1, 9, -2, 3, 0), 5);

    assertThat(vectors.get(4)).containsExactly(1, 0);
    assertThat(vectors.exactNeighbors(List.of(vectors.get(4), new float[] {0, 1}), 4, 2))
        .containsExactly(Set.of(1, 3), Set.of(0, 2));
  }

  @Test
  void shortFileIsRejected() throws IOException {
    for (Path file : List.of(fileOfPairs(), fileOfPairs(1, 0))) {
      assertThatThrownBy(() -> Vectors.read(file, 2)).hasMessageContaining("must have 2 vectors");
    }
  }

  private Path fileOfPairs(float... components) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(components.length * 6).order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; i < components.length; i += 2) {
      bytes.putInt(2).putFloat(components[i]).putFloat(components[i + 1]);
    }
    return Files.write(Files.createTempFile(directory, "", ".fvecs"), bytes.array());
  }
}
