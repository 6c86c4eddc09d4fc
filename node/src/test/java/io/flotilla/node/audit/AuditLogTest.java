package io.flotilla.node.audit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class AuditLogTest {
  private static final Instant NOW = Instant.parse("2027-01-02T03:04:05.678Z");
  private static final AuditRecord FLUSH =
      new AuditRecord("ci", "10.0.0.1:1", "flushdb", "0", "ok");

  @TempDir private Path directory = Path.of("");

  @Test
  void namesStayTextOnOneLine() throws IOException {
    try (AuditLog log = new AuditLog(directory, InstantSource.fixed(NOW))) {
      log.record(new AuditRecord("a\"\n{}", "10.0.0.1:1", "acl|setuser", "é\033[2J", "ok"));
    }
    assertThat(Files.readAllLines(directory.resolve("actions.log")))
        .containsExactly(
            """
            {"time":"2027-01-02T03:04:05.678Z","identity":"a\\"\\n{}","address":"10.0.0.1:1",\
            "action":"acl|setuser","target":"\\u00E9\\u001B[2J","outcome":"ok"}\
            """);
  }

  @Test
  void mistypedArgumentKeepsNoPassword() {
    assertThat(Stream.of("shop", "shop on >secret", ">secret", "requirepass=secret"))
        .map(AuditRecord::nameIn)
        .containsExactly("shop", "shop", "", "requirepass");
  }

  @Test
  void floodIsCountedAndHidesNoOtherRecord() throws IOException {
    try (AuditLog log = new AuditLog(directory, InstantSource.fixed(NOW))) {
      for (int i = 0; i < 100_000; i++) {
        log.record(new AuditRecord("", "10.0.0.2:" + i, "auth", "user" + i, "WRONGPASS"));
      }
      log.record(FLUSH);
    }
    assertThat(Files.readAllLines(directory.resolve("actions.log"))).hasSize(1);
    List<String> refusals = Files.readAllLines(directory.resolve("refusals.log"));
    assertThat(refusals).hasSizeBetween(2, AuditQuota.RECORDS_PER_HOUR + 1);
    assertThat(refusals.getLast())
        .contains("\"10.0.0.2\"", "\"count\":" + (100_000 - (refusals.size() - 1)));
  }

  @Test
  void quotaIsPerIdentityActionAndHour() {
    AuditQuota quota = new AuditQuota();
    assertThat(IntStream.range(0, 5000).filter(i -> quota.tryUse(FLUSH, NOW)))
        .hasSize(AuditQuota.RECORDS_PER_HOUR);

    assertThat(quota.tryUse(new AuditRecord("ops", "10.0.0.1:1", "flushdb", "0", "ok"), NOW))
        .isTrue();
    assertThat(quota.tryUse(new AuditRecord("ci", "10.0.0.1:1", "flushall", "", "ok"), NOW))
        .isTrue();
    assertThat(quota.tryUse(FLUSH, NOW.plus(Duration.ofHours(1)))).isTrue();
  }

  @Test
  void manyHostsTakeBoundedMemory() {
    AuditQuota quota = new AuditQuota();
    for (int host = 0; host < 5000; host++) {
      quota.count(new AuditRecord("", host + ":1", "auth", "", "WRONGPASS"));
    }
    assertThat(quota.takeCounts()).hasSize(AuditQuota.MAX_SOURCES + 1).containsValue(4000L);
  }

  @Test
  void filesAreRotatedInADirectoryOfAnyName() throws IOException {
    Path audit = directory.resolve("100%d (a){b}");
    try (AuditFile file = new AuditFile(audit.resolve("actions.log"), 1000)) {
      for (int i = 0; i < 500; i++) {
        file.write(NOW, FLUSH, 0);
      }
    }
    try (Stream<Path> files = Files.list(audit)) {
      assertThat(files)
          .hasSize(AuditFile.OLDER_FILES + 1)
          .allMatch(each -> each.toFile().length() < 1200);
    }
  }
}
