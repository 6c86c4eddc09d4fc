package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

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
      if (isOfThisEntry && (mayServe || mayTouch(items, place + 1, watch.argv()[i + 1]))) {
        remembered.set(i, Reply.integer(NO_VERSION));
      }
    }
    return Reply.array(remembered);
  }

  private boolean mayTouch(List<Item> items, int from, byte[] key) {
    for (Item item : items.subList(from, items.size())) {
      boolean touches =
          switch (item) {
            case Item.Single single -> mayTouch(single.argv(), key);
            case Item.Transaction transaction ->
                transaction.commands().stream().anyMatch(argv -> mayTouch(argv, key));
            case Item.LocalRead read -> false;
            case Item.Parcel parcel -> true;
          };
      if (touches) {
        return true;
      }
    }
    return false;
  }

  /** Whether a command names the key, or names none and may change any. */
  private boolean mayTouch(byte[][] argv, byte[] key) {
    Command command = execution.find(argv);
    if (command == null || !command.acceptsCount(argv.length)) {
      return false;
    }
    if (command.runsScriptThatWrites()) {
      return true;
    }
    int[] places = command.keyPlaces(argv);
    if (places == null || places.length == 0) {
      return command.body() instanceof Body.Write;
    }
    for (int place : places) {
      if (Arrays.equals(argv[place], key)) {
        return true;
      }
    }
    return false;
  }
}
