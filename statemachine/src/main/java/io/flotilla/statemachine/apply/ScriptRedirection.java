package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.keyspace.UndoRecord;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Returns a plain client's script to its node when it reaches a key that another shard has, or that
 * a transaction has locked. The whole item is undone, and the node runs it again across shards.
 *
 * <p>Confined to the shard loop.
 */
final class ScriptRedirection {
  /**
   * Commands announce their steps before they write. For example, 40 steps of ZREM copy two leaves
   * of 2 KiB and two branches of 8 KiB, 48 of LSET copy 16 KiB, and 2 of a sketch save one block.
   */
  private static final int COPIED_BYTES_PER_STEP = 512;

  private static final String NOT_UNDONE =
      "ERR Script attempted to access a key on another shard after more changes than the free"
          + " memory (-Xmx) can undo. Pass that key in KEYS";

  private static final String AFTER_SWAP =
      "ERR Script attempted to access a key that is on another shard or locked, but a request with"
          + " SWAPDB is limited to one shard. Send SWAPDB separately";

  /** Ends the item. It passes through scripts, even within {@code pcall}. */
  private static final class Redirected extends RuntimeException {
    private static final long serialVersionUID = 1;

    Redirected() {
      super(null, null, false, false);
    }
  }

  private final CommandExecutor executor;
  private ShardState state;
  private boolean active;
  private @Nullable BatchItem current;

  /** Whether a flush or SWAPDB, rather than the memory limit, has ended the undo record. */
  private boolean replacedDatabase;

  ScriptRedirection(CommandExecutor executor, ShardState state) {
    this.executor = executor;
    this.state = state;
  }

  /** Switches to this state. */
  void rebind(ShardState newState) {
    state = newState;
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

  /**
   * Runs an item or a read with scripts, and may return {@link Reply.NoReply#NEEDS_COORDINATOR}.
   */
  Reply run(Supplier<Reply> item) {
    UndoRecord record = state.databases().undoRecord();
    record.begin(this::allows);
    active = true;
    try {
      return item.get();
    } catch (Redirected redirected) {
      state.databases().undo();
      executor.observer().undone();
      return Reply.NoReply.NEEDS_COORDINATOR;
    } finally {
      active = false;
      current = null;
      replacedDatabase = false;
      record.drop();
    }
  }

  /** Large values that do not fit a second time limit the work, which bounds their copied parts. */
  private boolean allows(long ownBytes, long sharedBytes) {
    Meter meter = executor.meter();
    long leftBytes = meter.limits().replyBytes() - ownBytes;
    if (sharedBytes <= leftBytes) {
      return true;
    }
    long maxSteps = leftBytes / COPIED_BYTES_PER_STEP;
    meter.onStepsAbove(maxSteps, state.databases().undoRecord()::drop);
    return leftBytes >= 0 && meter.usedSteps() <= maxSteps;
  }

  /** Called when a logged item starts. */
  void itemStarted(BatchItem item) {
    if (active) {
      current = item;
    }
  }

  /**
   * Redirects the item before a flush, which cannot be undone. An item that may call SWAPDB stays,
   * because no coordinator runs that.
   */
  void beforeCommand(Command command) {
    BatchItem item = current;
    if (item == null || !command.writes() || !state.databases().undoRecord().isRecording()) {
      return;
    }
    boolean flushes = command.coverage().hasUnnamedKeys();
    if (flushes && ReplyRecorder.commandsOf(item).stream().noneMatch(this::maySwap)) {
      throw new Redirected();
    }
    replacedDatabase |= flushes || command.coverage() == Coverage.NAMED_DATABASES;
  }

  private boolean maySwap(byte[][] argv) {
    Command command = executor.find(argv);
    if (command == null || !command.runsScript() || !command.acceptsCount(argv.length)) {
      return Ascii.equalsIgnoreCase(argv[0], "SWAPDB");
    }
    Stream<byte[]> sources =
        command.fullName().startsWith("fcall")
            ? state.libraries.texts().stream().map(text -> text.toByteArray())
            : Optional.ofNullable(state.scripts.find(lowercase(argv[1])))
                .map(Script::text)
                .stream();
    return Stream.concat(Stream.of(argv), sources).anyMatch(this::mentionsSwap);
  }

  private boolean mentionsSwap(byte[] text) {
    executor.meter().worked(text.length / Meter.BYTES_PER_STEP);
    return lowercase(text).contains("swapdb");
  }

  private static String lowercase(byte[] text) {
    return Ascii.text(text).toLowerCase(Locale.ROOT);
  }

  /** Ends the script, whose call this shard cannot run. Does nothing outside {@link #run}. */
  void redirect() {
    if (active) {
      throw state.databases().undoRecord().isRecording()
          ? new Redirected()
          : new ScriptAborted(replacedDatabase ? AFTER_SWAP : NOT_UNDONE);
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
