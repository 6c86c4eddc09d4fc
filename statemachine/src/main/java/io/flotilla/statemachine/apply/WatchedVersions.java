package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The versions that a WATCH within an entry remembers. A version is the index of an entry, so what
 * this entry has changed already and may change once more has none that could tell the two apart:
 * such a key is watched at {@link #NO_VERSION}, and its transaction aborts, as it must if the
 * second change comes.
 */
final class WatchedVersions {
  private static final String WATCH = "watch";

  /** A version that no key ever has. */
  private static final long NO_VERSION = -1;

  private final Execution execution;

  /** The entry whose items were indexed last. That happens once, when a WATCH needs it. */
  private long indexedEntry = -1;

  /** For each key, the place of the last item that names it. */
  private Map<ByteBuffer, Integer> lastNaming = Map.of();

  /** The place of the last item that may change any key. */
  private int lastTouchingAll;

  WatchedVersions(Execution execution) {
    this.execution = execution;
  }

  /**
   * What a read that rides in a batch is told.
   *
   * @param place its place among the items of the batch, which is the entry at this index
   * @param mayServe whether a client waits, whose command may change keys that no item names
   * @param answer what the keyspace answered it
   */
  Reply remembered(List<Item> items, int place, long index, boolean mayServe, Reply answer) {
    if (!(items.get(place) instanceof Item.LocalRead watch)
        || !WATCH.equals(watch.command().fullName())
        || !(answer instanceof Reply.Array versions)) {
      return answer;
    }
    List<Reply> remembered = new ArrayList<>(versions.elements());
    for (int i = 0; i < remembered.size(); i++) {
      boolean isOfThisEntry =
          remembered.get(i) instanceof Reply.Int version && version.value() == index;
      if (isOfThisEntry && (mayServe || lastTouching(items, index, watch.argv()[i + 1]) > place)) {
        remembered.set(i, Reply.integer(NO_VERSION));
      }
    }
    return Reply.array(remembered);
  }

  /** The place of the entry's last item that may change the key; negative if there is none. */
  private int lastTouching(List<Item> items, long index, byte[] key) {
    if (indexedEntry != index) {
      indexedEntry = index;
      lastNaming = new LinkedHashMap<>();
      lastTouchingAll = -1;
      for (int place = 0; place < items.size(); place++) {
        note(items.get(place), place);
      }
    }
    return Math.max(lastTouchingAll, lastNaming.getOrDefault(ByteBuffer.wrap(key), -1));
  }

  private void note(Item item, int place) {
    switch (item) {
      case Item.Single single -> note(single.argv(), place);
      case Item.Transaction transaction ->
          transaction.commands().forEach(argv -> note(argv, place));
      case Item.LocalRead read -> {}
      case Item.Parcel parcel -> lastTouchingAll = place;
    }
  }

  /** Notes the keys that a write names, or that it names none and may change any. */
  private void note(byte[][] argv, int place) {
    Command command = execution.find(argv);
    if (command == null
        || command.body() instanceof Body.Read
        || !command.acceptsCount(argv.length)) {
      return;
    }
    if (command.runsScriptThatWrites()) {
      lastTouchingAll = place;
      return;
    }
    int[] keys = command.keyPlaces(argv);
    if (keys != null && keys.length > 0) {
      for (int key : keys) {
        lastNaming.put(ByteBuffer.wrap(argv[key]), place);
      }
    } else if (command.body() instanceof Body.Write) {
      lastTouchingAll = place;
    }
  }
}
