package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.apply.UndoableItems.Undo;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Returns a plain client's script to its node when it reaches a key that another shard has, or that
 * a transaction has locked. The whole item is undone, and the node runs it again across shards. At
 * feature level 6, the same happens just before the item would exceed its {@link UndoLimit}.
 *
 * <p>Confined to the shard loop.
 */
final class ScriptRedirection {
  private static final String NOT_UNDONE =
      "ERR Script attempted to access a key on another shard after more changes than the free"
          + " memory (-Xmx) can undo. Pass that key in KEYS";

  private static final String AFTER_SWAP =
      "ERR Script attempted to access a key that is on another shard or locked, but a request with"
          + " SWAPDB is limited to one shard. Send SWAPDB separately";

  private static final String AFTER_FLUSH =
      "ERR Script attempted to access a key that is on another shard or locked, after a flush that"
          + " cannot be undone. Send the flush separately";

  private static final String LOCKED =
      "TRYAGAIN Script attempted to access a key that a request across shards has locked; it had no"
          + " effect";

  private final CommandExecutor executor;
  private ShardState state;
  private boolean active;
  private boolean reading;

  /** See {@link BatchItem.Forwarded#exceedsCoordinator}. */
  private boolean exceedsCoordinator;

  private @Nullable BatchItem current;

  /** The error for an item whose undo record has ended. */
  private String whyNotUndone = NOT_UNDONE;

  ScriptRedirection(CommandExecutor executor, ShardState state) {
    this.executor = executor;
    this.state = state;
  }

  /** Switches to this state. */
  void rebind(ShardState newState) {
    state = newState;
  }

  /** Called before a forwarded item starts. */
  void setExceedsCoordinator(boolean exceeds) {
    exceedsCoordinator = exceeds;
  }

  /** Whether a script of the current item or read can meet such a key. */
  boolean isPossible() {
    Scope scope = executor.scope();
    return scope.isPlain()
        && state.featureLevel >= FeatureLevel.UNDECLARED_KEYS
        && (scope.mode() == Scope.Mode.PLAIN_SPLIT
            || state.ownership.servedCount() < HashSlot.COUNT
            || !executor.locks().isEmpty());
  }

  /** Runs an item with scripts, which may throw {@link Undo} if its changes are recorded. */
  Reply run(Supplier<Reply> item) {
    active = true;
    try {
      return item.get();
    } finally {
      active = false;
      current = null;
      whyNotUndone = NOT_UNDONE;
    }
  }

  /** Runs a read with scripts, and may return {@link Reply.NoReply#NEEDS_COORDINATOR}. */
  Reply read(Supplier<Reply> read) {
    reading = true;
    try {
      return run(read);
    } catch (Undo redirected) {
      executor.observer().undone();
      return Reply.NoReply.NEEDS_COORDINATOR;
    } finally {
      reading = false;
    }
  }

  /** Redirects the item if it may still need that, before its record is dropped. */
  void beforeRecordEnds() {
    BatchItem item = current;
    if (item != null
        && !exceedsCoordinator
        && mayLeaveShard(item, executor.scope().database() == Databases.FIRST)) {
      throw redirected();
    }
  }

  private static Undo redirected() {
    return new Undo(Reply.NoReply.NEEDS_COORDINATOR);
  }

  /** Called when a logged item starts. */
  void itemStarted(BatchItem item) {
    if (active) {
      current = item;
    }
  }

  /** Redirects the item before a flush, which below feature level 7 cannot be undone. */
  void beforeCommand(Command command) {
    BatchItem item = current;
    if (item == null
        || !command.writes()
        || state.featureLevel >= FeatureLevel.WHOLE_REQUESTS
        || !state.databases().undoRecord().isRecording()) {
      return;
    }
    boolean flushes = command.coverage().hasUnnamedKeys();
    if (flushes
        && mayLeaveShard(item, command.coverage().includesDatabase0(executor.scope().database()))) {
      throw redirected();
    }
    if (flushes || command.coverage() == Coverage.NAMED_DATABASES) {
      whyNotUndone = flushes ? AFTER_FLUSH : AFTER_SWAP;
    }
  }

  /**
   * An item that may call SWAPDB stays, because no coordinator runs that. So does one that uses
   * only a numbered database.
   */
  private boolean mayLeaveShard(BatchItem item, boolean usesDatabase0) {
    return (usesDatabase0 || mayCall(item, List.of("select", "move", "copy", "flushall")))
        && !mayCall(item, List.of("swapdb"));
  }

  private boolean mayCall(BatchItem item, List<String> names) {
    return ReplyRecorder.commandsOf(item).stream()
        .takeWhile(argv -> executor.meter().stepsLeft() > 0)
        .flatMap(argv -> textsWithCommandNames(argv).stream())
        .anyMatch(text -> mentions(text, names));
  }

  private List<byte[]> textsWithCommandNames(byte[][] argv) {
    Command command = executor.find(argv);
    if (command == null || !command.runsScript() || !command.acceptsCount(argv.length)) {
      return List.of(argv[0]);
    }
    Optional<byte[]> source =
        command.fullName().startsWith("fcall")
            ? Optional.ofNullable(state.libraries.set().function(argv[1]))
                .map(found -> found.library().text().toByteArray())
            : Optional.ofNullable(state.scripts.find(lowercase(argv[1]))).map(Script::text);
    return Stream.concat(Stream.of(argv), source.stream()).toList();
  }

  /** Ignores the end of a longer word, as in LMOVE or {@code table.remove}. */
  private boolean mentions(byte[] bytes, List<String> names) {
    executor.meter().worked((long) names.size() * bytes.length / Meter.BYTES_PER_STEP);
    String text = lowercase(bytes);
    for (String name : names) {
      for (int at = text.indexOf(name); at >= 0; at = text.indexOf(name, at + 1)) {
        if (at == 0 || text.charAt(at - 1) < 'a' || text.charAt(at - 1) > 'z') {
          return true;
        }
      }
    }
    return false;
  }

  private static String lowercase(byte[] text) {
    return Ascii.text(text).toLowerCase(Locale.ROOT);
  }

  /** Ends the script, whose call this shard cannot run. Does nothing outside {@link #run}. */
  void redirect() {
    if (active) {
      throw reading || state.databases().undoRecord().isRecording()
          ? redirected()
          : new ScriptAborted(whyNotUndone);
    }
  }

  /** Ends the script, whose call needs a locked key. Only a plain client's can run again. */
  void beforeLockedKey() {
    redirect();
    if (state.featureLevel >= FeatureLevel.WHOLE_REQUESTS) {
      executor.noteLimit(LOCKED);
      throw new ScriptAborted(LOCKED);
    }
  }

  /** Ends a script with an error that {@code pcall} cannot catch. */
  static final class ScriptAborted extends RuntimeException {
    private static final long serialVersionUID = 1;

    private ScriptAborted(String message) {
      super(message, null, false, false);
    }
  }
}
