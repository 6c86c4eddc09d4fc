package io.flotilla.node.heap;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** States the sum of the heap's shares, and generates their table in the manual. */
final class HeapPlanTest {
  private static final Path PAGE = Path.of("..", "docs", "internals", "replication.md");
  private static final String HEADER =
      "| Use | Fraction of the heap | With 512 MiB | With 8 GiB |\n";

  /** These are outside the pool. Run MemoryRuleTest before you raise the sums. */
  @ParameterizedTest
  @CsvSource({"512, 12", "8192, 11"})
  void worstCaseSum(long heapMebibytes, long percent) {
    HeapPlan plan = new HeapPlan(heapMebibytes << 20);
    long sum = 0;
    for (HeapShare share : HeapShare.values()) {
      sum +=
          switch (share.scope) {
            case NODE -> plan.bytes(share);
            case ITEM -> 0;
          };
    }
    assertThat(100 * sum / plan.heapBytes()).isEqualTo(percent);
  }

  /** Run with -Dreference.write=true to regenerate the table. */
  @Test
  void referenceIsUpToDate() throws IOException {
    String table =
        Stream.of(HeapShare.values())
            .map(HeapPlanTest::row)
            .collect(joining("\n", HEADER + "|---|---|--:|--:|\n", "\n\n"));
    if (Boolean.getBoolean("reference.write")) {
      String page = Files.readString(PAGE);
      int start = page.indexOf(HEADER);
      Files.writeString(
          PAGE, page.substring(0, start) + table + page.substring(page.indexOf("\n\n", start) + 2));
    }
    assertThat(Files.readString(PAGE)).contains(table);
  }

  private static String row(HeapShare share) {
    return "| %s | 1/%d%s%s | %d MiB | %d MiB |"
        .formatted(
            use(share),
            share.divisor,
            share.minMebibytes == 0 ? "" : ", at least " + share.minMebibytes + " MiB",
            share.maxMebibytes == Integer.MAX_VALUE
                ? ""
                : ", at most " + share.maxMebibytes + " MiB",
            new HeapPlan(512 << 20).bytes(share) >> 20,
            new HeapPlan(8L << 30).bytes(share) >> 20);
  }

  private static String use(HeapShare share) {
    return switch (share) {
      case REQUESTS -> "One request or transaction";
      case COMMAND_CHUNKS -> "Chunks of large commands, before shards take turns";
      case LOG_BLOCK_POOL -> "Free log buffers";
      case ARCHIVE_INDEX -> "Index of the archive's backlog";
      case FOLLOWER_INDEX -> "Index of the log that is kept for followers";
      case SEARCH_INDEXING -> "Indexing for search, within the pool";
      case EFFECTS -> "The writes of one request across shards";
      case FORWARDED_REPLY -> "The reply to one forwarded read";
      case IMPORTED_STRING -> "One imported string";
      case LOG_SEGMENT -> "One log segment";
      case LOG_CACHES -> "Two segments of every log, each of at least 1 MiB";
      case ARCHIVE_OBJECT -> "One archive object";
      case RECOVERY_PREFETCH -> "Objects that one recovery loads in advance";
    };
  }
}
