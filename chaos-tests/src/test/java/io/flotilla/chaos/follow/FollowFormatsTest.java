package io.flotilla.chaos.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import java.io.IOException;
import java.util.HexFormat;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Follows a source with newer formats. It stores payloads as strings, and its DUMP is GET. */
@Tag("cluster")
final class FollowFormatsTest extends FollowFixture {
  /** Payloads of RDB version 17. */
  private static final String STRING = payload("000176110006b2d926f533c872");

  private static final String BITMAP = payload("21000011006e3447e8f0f5ae08");
  private static final String UNKNOWN = payload("3f1100ea8e86bb0bcd2687");

  private static String payload(String hex) {
    return new String(HexFormat.of().parseHex(hex), ISO_8859_1);
  }

  @Override
  ProcessCluster startCluster() {
    return ProcessCluster.startStable(1, "--plain");
  }

  @Test
  void skipInvalidCoversNeitherUnreadableFormatsNorMostKeys() throws IOException {
    Source source = source("--rename-command", "DUMP", "", "--rename-command", "GET", "DUMP");
    source.call("MSET", "a", STRING, "b", STRING, "c", UNKNOWN);
    assertThat(follow(source.url(), "--check", "--skip-invalid").awaitExit(1))
        .contains("\"c\": unsupported value type 63");
    source.call("SET", "c", BITMAP);
    assertThat(follow(source.url(), "--check").awaitExit(1)).contains("a compressed bitmap");
    follow(source.url(), "--skip-invalid").awaitOutput("Caught up");

    source.call("SET", "b", UNKNOWN);
    assertThat(cutOver(source.url(), "--skip-invalid").awaitExit(5))
        .contains("cannot read the format");
    assertThat(inFlotilla("GET b")).isEqualTo("v");

    source.call("SET", "b", BITMAP);
    assertThat(cutOver(source.url(), "--skip-invalid").awaitExit(5))
        .contains("2 of the source's 3 keys");

    assertThat(source.call("SET", "b", STRING)).isEqualTo("OK");
    cutOver(source.url(), "--skip-invalid").awaitExit(10);
    assertThat(inFlotilla("DBSIZE")).isEqualTo("2");
  }
}
