package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.keyspace.WatchTokens;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Adjusts the key versions that a WATCH inside an entry records below feature level 4. There, a
 * version is a log index, so it cannot distinguish two changes in the same entry. A key that this
 * entry has already changed and may change again is therefore watched at {@link
 * WatchTokens#CHANGED}, and its transaction aborts, as it must if the second change happens.
 */
final class WatchedVersions {
  private static final String WATCH = "watch";

  private final CommandExecutor executor;

  /**
   * The entry whose items were indexed last. Indexing happens at most once per entry, when a WATCH
   * needs it.
   */
  private long indexedEntry = -1;

  /** For each key, the position of the last item that names it, in any database. */
  private Map<ByteBuffer, Integer> lastNaming = Map.of();

  /** The position of the last item that may change any key. */
  private int lastTouchingAll;

  WatchedVersions(CommandExecutor executor) {
    this.executor = executor;
  }

  /**
   * Returns the reply for a read inside a batch. WATCH is never logged: a plain client's runs
   * between entries.
   *
   * @param position the read's position in the batch, which is the entry at this index
   * @param mayServe whether a client is blocked, whose command may change keys that no item names
   * @param reply the read's unadjusted reply
   */
  Reply adjusted(
      List<BatchItem> items,
      int position,
      long index,
      boolean mayServe,
      BatchItem.LocalRead read,
      Reply reply) {
    if (!(reply instanceof Reply.Array versions) || !WATCH.equals(read.command().fullName())) {
      return reply;
    }
    List<Reply> adjusted = new ArrayList<>(versions.elements());
    for (int i = 0; i < adjusted.size(); i++) {
      boolean isOfThisEntry =
          adjusted.get(i) instanceof Reply.Int version && version.value() == index;
      if (isOfThisEntry
          && (mayServe || lastTouching(items, index, read.argv()[i + 1]) > position)) {
        adjusted.set(i, Reply.integer(WatchTokens.CHANGED));
      }
    }
    return Reply.array(adjusted);
  }

  /** The position of the entry's last item that may change the key; negative if there is none. */
  private int lastTouching(List<BatchItem> items, long index, byte[] key) {
    if (indexedEntry != index) {
      indexedEntry = index;
      lastNaming = new LinkedHashMap<>();
      lastTouchingAll = -1;
      for (int position = 0; position < items.size(); position++) {
        indexKeys(items.get(position), position);
      }
    }
    return Math.max(lastTouchingAll, lastNaming.getOrDefault(ByteBuffer.wrap(key), -1));
  }

  private void indexKeys(BatchItem item, int position) {
    switch (item) {
      case BatchItem.Single single -> indexKeys(single.argv(), position);
      case BatchItem.Transaction transaction ->
          transaction.commands().forEach(argv -> indexKeys(argv, position));
      case BatchItem.Forwarded forwarded -> indexKeys(forwarded.item(), position);
      case BatchItem.LocalRead read -> {}
      case BatchItem.Chunked chunked -> lastTouchingAll = position;
    }
  }

  /** Records the keys that a write names. A write that names none may change any key. */
  private void indexKeys(byte[][] argv, int position) {
    Command command = executor.find(argv);
    if (command == null
        || command.body() instanceof Body.Read
        || !command.acceptsCount(argv.length)) {
      return;
    }
    if (command.runsScriptThatWrites()) {
      lastTouchingAll = position;
      return;
    }
    int[] keys = command.keyIndexesAt(FeatureLevel.FIRST, argv);
    if (keys != null && keys.length > 0) {
      for (int key : keys) {
        lastNaming.put(ByteBuffer.wrap(argv[key]), position);
      }
    } else if (command.body() instanceof Body.Write) {
      lastTouchingAll = position;
    }
  }
}
