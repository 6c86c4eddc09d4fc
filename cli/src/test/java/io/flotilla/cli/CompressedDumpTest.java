package io.flotilla.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.cli.rdb.DumpFile;
import io.flotilla.cli.rdb.DumpSource;
import io.flotilla.cli.rdb.PipedDump;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads the dumps that Valkey writes with {@code rdbcompression lz4}. */
final class CompressedDumpTest {
  private static final String CONTENT = "VALKEY081".repeat(7300);

  /** The output of {@code lz4 -B4 -BD -BX}: two linked blocks with checksums. */
  private static final String FRAME =
      """
      BCJNGFRArhMBAACfVkFMS0VZMDgxCQD///////////////////////////////////////////////////////////
      //////////////////////////////////////////////////////////////////////////////////////////
      //////////////////////////////////////////////////////////////////////////////////////////
      //////////////////////////////////////////////////////////////////////////////////////////
      ////////////31BMS0VZMIM3QzIKAAAAD/n/jFBFWTA4MRKLCFcAAAAA5r5WQg==
      """;

  private static final String DUMP =
      "VCS\1\1\0\1" + new String(Base64.getMimeDecoder().decode(FRAME), ISO_8859_1);

  private static DumpFile open(Path directory, String dump) throws IOException {
    return DumpFile.open(Files.writeString(directory.resolve("dump.rdb"), dump, ISO_8859_1));
  }

  private static String rest(DumpSource dump, int offset) {
    return ISO_8859_1.decode(dump.read(offset, 1 << 20)).toString();
  }

  @Test
  void fileIsReadAtAnyOffset(@TempDir Path directory) throws IOException {
    try (DumpFile dump = open(directory, DUMP)) {
      assertThat(dump.size()).isEqualTo(CONTENT.length());
      for (int offset : new int[] {65_600, 0, CONTENT.length(), 5}) {
        assertThat(rest(dump, offset)).isEqualTo(CONTENT.substring(offset));
      }
    }
  }

  @Test
  void pipeIsExpanded() {
    assertThat(rest(new PipedDump(new ByteArrayInputStream(DUMP.getBytes(ISO_8859_1))), 0))
        .isEqualTo(CONTENT);
  }

  @Test
  void damageAndUnknownCodecAreNamed(@TempDir Path directory) {
    assertThatThrownBy(() -> open(directory, DUMP.replace("VALKEY", "VALKEX")))
        .hasMessageContaining("truncated or corrupt");
    assertThatThrownBy(() -> open(directory, DUMP.substring(0, DUMP.length() - 1)))
        .hasMessageContaining("truncated or corrupt");
    assertThatThrownBy(() -> open(directory, "VCS\1\2\0\1"))
        .hasMessageContaining("CONFIG SET rdbcompression yes");
  }
}
