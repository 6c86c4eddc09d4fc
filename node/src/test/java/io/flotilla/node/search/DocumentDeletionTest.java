package io.flotilla.node.search;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.clusterwide.MultiStepChange;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class DocumentDeletionTest {
  private final Set<String> documents = new TreeSet<>();
  private int successfulBatches = Integer.MAX_VALUE;
  private int maxRows = Integer.MAX_VALUE;

  private Reply search(byte[][] argv) {
    long limit = Long.parseLong(Ascii.text(argv[5]));
    if (limit > maxRows) {
      throw new CommandException("OOM too many rows");
    }
    List<String> arguments = Stream.of(argv).map(Ascii::text).toList();
    int among = arguments.indexOf("INKEYS");
    Stream<String> candidates =
        among < 0 ? documents.stream() : arguments.stream().skip(among + 2L);
    Stream<Reply> keys = candidates.filter(documents::contains).limit(limit).map(Reply::bulk);
    return Reply.array(Stream.concat(Stream.of(Reply.integer(documents.size())), keys).toList());
  }

  private Reply delete(List<byte[]> keys) {
    if (successfulBatches-- <= 0) {
      return Reply.error("CLUSTERDOWN no leader");
    }
    assertThat(keys.stream().mapToInt(key -> key.length).sum()).isLessThan(1 << 20);
    keys.forEach(key -> documents.remove(Ascii.text(key)));
    return Reply.integer(keys.size());
  }

  private void run() {
    new DocumentDeletion(
            this::search, (watched, selection) -> delete(selection.get()), new MultiStepChange())
        .run("idx");
  }

  @Test
  void pagesShrinkWhileMemoryIsShort() {
    IntStream.range(0, 100).forEach(i -> documents.add("k" + i));
    maxRows = 0;
    assertThatThrownBy(this::run).hasMessageStartingWith("OOM");
    maxRows = 10;
    run();
    assertThat(documents).isEmpty();
  }

  @Test
  void batchesAreFewAndMostStayOnOneShard() {
    IntStream.range(0, 100_000).forEach(i -> documents.add("k" + i));
    List<Long> shardsByBatch = new ArrayList<>();
    DocumentDeletion.Deleter delete =
        (watched, selection) -> {
          shardsByBatch.add(
              watched.stream()
                  .map(key -> HashSlot.of(key) * 3 / HashSlot.COUNT)
                  .distinct()
                  .count());
          return delete(selection.get());
        };

    new DocumentDeletion(this::search, delete, new MultiStepChange()).run("idx");

    assertThat(documents).isEmpty();
    assertThat(shardsByBatch).hasSizeLessThan(50);
    assertThat(shardsByBatch).filteredOn(shards -> shards > 1).hasSizeLessThan(10);
  }

  @Test
  void keyThatLeavesTheIndexBeforeItsBatchIsKept() {
    IntStream.range(0, 10_000).forEach(i -> documents.add("k" + i));
    List<String> deleted = new ArrayList<>();
    List<Integer> batchSizes = new ArrayList<>();
    DocumentDeletion.Deleter delete =
        (watched, selection) -> {
          List<byte[]> keys = selection.get();
          batchSizes.add(watched.size());
          documents.clear();
          keys.forEach(key -> deleted.add(Ascii.text(key)));
          return delete(keys);
        };

    new DocumentDeletion(this::search, delete, new MultiStepChange()).run("idx");

    assertThat(deleted).hasSize(batchSizes.getFirst()).hasSizeLessThan(10_000);
  }

  @ParameterizedTest
  @CsvSource({"50000, 1", "100001, 1", "30, 100000"})
  void retryCompletesAnInterruptedDeletion(int keys, int keyBytes) {
    IntStream.range(0, keys).forEach(i -> documents.add(i + "k".repeat(keyBytes)));
    successfulBatches = 0;
    assertThatThrownBy(this::run).hasMessageStartingWith("CLUSTERDOWN");
    successfulBatches = 1;
    assertThatThrownBy(this::run).hasMessageStartingWith("TIMEOUT partially applied");

    successfulBatches = Integer.MAX_VALUE;
    run();
    assertThat(documents).isEmpty();
  }

  @Test
  void keyThatKeepsChangingEndsTheDeletionWithAnError() {
    documents.addAll(List.of("b", "f", "hot")); // The slot of "hot" is the last.
    DocumentDeletion.Deleter delete =
        (watched, selection) ->
            watched.stream().map(Ascii::text).anyMatch("hot"::equals)
                ? Reply.NIL_ARRAY
                : delete(selection.get());
    assertThatThrownBy(
            () -> new DocumentDeletion(this::search, delete, new MultiStepChange()).run("idx"))
        .hasMessageContainingAll("partially applied", "keeps changing");
    assertThat(documents).containsExactly("hot");
  }
}
