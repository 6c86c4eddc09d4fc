package io.flotilla.node.search;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import io.flotilla.node.clusterwide.MultiStepChange;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Deletes the documents of an index in batches, for FT.DROPINDEX DD and FT.DEL. Not atomic. */
final class DocumentDeletion {
  /** Keys per search. Every search visits all remaining documents, so pages are large. */
  private static final int PAGE_KEYS = 50_000;

  /** Above the default, because the index may still be building, and DD has no such option. */
  private static final int SEARCH_TIMEOUT_MILLIS = 60_000;

  /** Limits of one DEL, which locks its keys if they span shards. */
  private static final int BATCH_KEYS = 2_500;

  private static final int BATCH_BYTES = 256 << 10;

  private static final int MAX_ATTEMPTS_PER_KEY = 32;

  /** See {@link io.flotilla.node.session.KeyDeletion#run}. */
  interface Deleter {
    Reply apply(List<byte[]> watched, Supplier<List<byte[]>> selection);
  }

  private final Function<byte[][], Reply> search;
  private final Deleter delete;
  private final MultiStepChange steps;
  private int pageKeys = PAGE_KEYS;

  /**
   * Creates a deletion.
   *
   * @param search runs FT.SEARCH on the index, and returns its RESP2 reply
   */
  DocumentDeletion(Function<byte[][], Reply> search, Deleter delete, MultiStepChange steps) {
    this.search = search;
    this.delete = delete;
    this.steps = steps;
  }

  /** Blocks until every document that existed at the start is deleted. */
  void run(String index) {
    List<byte[]> page = new ArrayList<>();
    do {
      page.clear();
      steps.step(() -> {
        page.addAll(nextPage(index));
        return false;
      });
      // A batch on one shard takes one log entry and no locks.
      Map<Integer, List<byte[]>> bySlot =
          page.stream().collect(groupingBy(HashSlot::of, TreeMap::new, toList()));
      deleteInBatches(index, bySlot.values().stream().flatMap(List::stream).toList());
    } while (page.size() == pageKeys);
  }

  /** Shrinks the pages if necessary, because deleting must work while memory is short. */
  private List<byte[]> nextPage(String index) {
    while (true) {
      try {
        return find(index, List.of());
      } catch (CommandException e) {
        if (pageKeys == 1 || !e.reply().code().equals("OOM")) {
          throw e;
        }
        pageKeys /= 2;
      }
    }
  }

  /** Returns a page of documents, from among these keys if there are any. */
  private List<byte[]> find(String index, List<byte[]> among) {
    List<byte[]> argv = new ArrayList<>();
    Stream.of(
            "FT.SEARCH",
            index,
            "*",
            "LIMIT",
            0,
            pageKeys,
            "NOCONTENT",
            "TIMEOUT",
            SEARCH_TIMEOUT_MILLIS)
        .forEachOrdered(argument -> argv.add(Ascii.bytes(argument.toString())));
    if (!among.isEmpty()) {
      Collections.addAll(argv, Ascii.bytes("INKEYS"), Ascii.bytes("" + among.size()));
      argv.addAll(among);
    }
    Reply.Array found = (Reply.Array) orThrow(search.apply(argv.toArray(byte[][]::new)));
    return found.elements().stream().skip(1).map(key -> ((Reply.Bulk) key).bytes()).toList();
  }

  /** Spares the keys that have left the index since their page was read. */
  void deleteDocumentsAmong(String index, List<byte[]> keys) {
    for (int attempt = 0; attempt < MAX_ATTEMPTS_PER_KEY; attempt++) {
      if (tryDelete(index, keys)) {
        return;
      }
      if (keys.size() > 1) {
        deleteDocumentsAmong(index, keys.subList(0, keys.size() / 2));
        deleteDocumentsAmong(index, keys.subList(keys.size() / 2, keys.size()));
        return;
      }
    }
    steps.step(() -> {
      throw new CommandException("TRYAGAIN a document keeps changing; stop its writers first");
    });
  }

  /** Returns false if one of the keys changed in the meantime. */
  private boolean tryDelete(String index, List<byte[]> keys) {
    boolean[] aborted = {false};
    steps.step(() -> {
      Reply reply = orThrow(delete.apply(keys, () -> find(index, keys)));
      aborted[0] = reply.equals(Reply.NIL_ARRAY);
      return !aborted[0] && !reply.equals(Reply.ZERO);
    });
    return !aborted[0];
  }

  private void deleteInBatches(String index, List<byte[]> keys) {
    int first = 0;
    long bytes = 0;
    for (int end = 1; end <= keys.size(); end++) {
      bytes += keys.get(end - 1).length;
      if (end == keys.size() || end - first == BATCH_KEYS || bytes >= BATCH_BYTES) {
        deleteDocumentsAmong(index, keys.subList(first, end));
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
