package io.flotilla.node.search;

import io.flotilla.node.clusterwide.MultiStepChange;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/** Deletes the documents of an index in batches, for {@code FT.DROPINDEX DD}. Not atomic. */
final class DocumentDeletion {
  /** Keys per search. Every search visits all remaining documents, so pages are large. */
  private static final int PAGE_KEYS = 10_000;

  /** Limits of one DEL, which locks its keys if they span shards. */
  private static final int BATCH_KEYS = 500;

  private static final int BATCH_BYTES = 256 << 10;

  private final Function<byte[][], Reply> search;
  private final Function<List<byte[]>, Reply> delete;
  private final MultiStepChange steps;

  /**
   * Creates a deletion.
   *
   * @param search runs FT.SEARCH on the index, and returns its RESP2 reply
   * @param delete runs DEL
   */
  DocumentDeletion(
      Function<byte[][], Reply> search,
      Function<List<byte[]>, Reply> delete,
      MultiStepChange steps) {
    this.search = search;
    this.delete = delete;
    this.steps = steps;
  }

  /** Blocks until every document that existed at the start is deleted. */
  void run(String index) {
    byte[][] query =
        Stream.of("FT.SEARCH", index, "*", "NOCONTENT", "LIMIT", "0", "" + PAGE_KEYS)
            .map(Ascii::bytes)
            .toArray(byte[][]::new);
    List<byte[]> page = new ArrayList<>();
    do {
      page.clear();
      steps.step(() -> {
        Reply.Array found = (Reply.Array) orThrow(search.apply(query));
        found.elements().stream().skip(1).forEach(key -> page.add(((Reply.Bulk) key).bytes()));
        return false;
      });
      deleteInBatches(page);
    } while (page.size() == PAGE_KEYS);
  }

  private void deleteInBatches(List<byte[]> keys) {
    int first = 0;
    long bytes = 0;
    for (int end = 1; end <= keys.size(); end++) {
      bytes += keys.get(end - 1).length;
      if (end == keys.size() || end - first == BATCH_KEYS || bytes >= BATCH_BYTES) {
        List<byte[]> batch = keys.subList(first, end);
        steps.step(() -> !orThrow(delete.apply(batch)).equals(Reply.ZERO));
        first = end;
        bytes = 0;
      }
    }
  }

  private static Reply orThrow(Reply reply) {
    if (reply instanceof Reply.Error error) {
      throw new CommandException(error);
    }
    return reply;
  }
}
