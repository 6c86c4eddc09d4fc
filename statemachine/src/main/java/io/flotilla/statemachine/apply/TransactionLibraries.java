package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.metadata.MetadataLimits;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import io.flotilla.statemachine.scripting.functions.Shebang;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The function libraries as the current transaction has changed them. The client's node stores the
 * changes in the metadata group after the entry, and produces their replies. Here they last until
 * the transaction ends, and are evaluated only if a function call follows, which pays for them.
 */
final class TransactionLibraries {
  /** How much larger a compressed payload can become. */
  private static final long MAX_EXPANSION = 88;

  /** The work of indexing one function in a new set. */
  private static final long FUNCTION_STEPS = 50;

  private final ShardLibraries stored;
  private final Queue<Arguments> pending = new ArrayDeque<>();
  private @Nullable LibrarySet changed;

  TransactionLibraries(ShardLibraries stored) {
    this.stored = stored;
  }

  /** Adds a FUNCTION LOAD, RESTORE, DELETE or FLUSH. */
  void add(Arguments change) {
    pending.add(change);
  }

  /** Ends the transaction. */
  void clear() {
    pending.clear();
    changed = null;
  }

  /** Returns the libraries for a function call. Throws if the changes exceed its budget. */
  LibrarySet current(Meter meter, int featureLevel) {
    LibrarySet set = changed == null ? stored.set() : changed;
    while (!pending.isEmpty()) {
      meter.work(FUNCTION_STEPS * set.functionCount());
      set = apply(set, pending.element(), meter, featureLevel);
      changed = set;
      pending.remove();
    }
    return set;
  }

  /** A command that the node will reject changes nothing. */
  private static LibrarySet apply(LibrarySet set, Arguments change, Meter meter, int featureLevel) {
    int last = change.count() - 1;
    if (change.is(1, "FLUSH")) {
      boolean valid = last == 1 || (last == 2 && (change.is(2, "SYNC") || change.is(2, "ASYNC")));
      return valid ? LibrarySet.EMPTY : set;
    }
    if (change.is(1, "DELETE") && last == 2) {
      return set.without(change.text(2));
    }
    LibrarySet loaded = null;
    if (change.is(1, "LOAD") && IntStream.range(2, last).allMatch(i -> change.is(i, "REPLACE"))) {
      loaded =
          load(
              set,
              List.of(change.at(last)),
              last > 2,
              meter,
              each -> each.requirePortable(featureLevel));
    } else if (change.is(1, "RESTORE") && (last == 2 || last == 3)) {
      loaded = restore(set, change, meter, featureLevel);
    }
    return loaded == null ? set : loaded;
  }

  private static @Nullable LibrarySet restore(
      LibrarySet set, Arguments change, Meter meter, int featureLevel) {
    boolean append = change.count() == 3 || change.is(3, "APPEND");
    boolean flush = !append && change.is(3, "FLUSH");
    byte[] payload = change.at(2);
    meter.scratch(MAX_EXPANSION * payload.length);
    meter.work(MAX_EXPANSION * payload.length / Meter.BYTES_PER_STEP);
    if (!(append || flush || change.is(3, "REPLACE"))
        || !FeatureLevel.acceptsLibraryFooter(featureLevel, payload)) {
      return null;
    }
    try {
      return load(
          flush ? LibrarySet.EMPTY : set,
          DumpPayload.libraries(payload),
          !append,
          meter,
          each -> {});
    } catch (ByteSource.CorruptException invalid) {
      return null;
    }
  }

  private static @Nullable LibrarySet load(
      LibrarySet set,
      List<byte[]> texts,
      boolean replace,
      Meter meter,
      Consumer<FunctionLibrary> check) {
    if (!fits(texts.size(), texts.stream().mapToLong(text -> text.length).sum())) {
      return null;
    }
    for (byte[] text : texts) {
      meter.work(FunctionLibrary.MAX_STEPS + (long) Compiler.STEPS_PER_SOURCE_BYTE * text.length);
      byte[] lua = Shebang.strip(text);
      if (text.length > Compiler.MAX_TEXT_BYTES || Compiler.isTooLong(lua)) {
        return null;
      }
      meter.scratch(Compiler.workingBytes(lua));
    }
    try {
      List<FunctionLibrary> added =
          texts.stream().map(text -> new FunctionLibrary(ByteString.copyFrom(text))).toList();
      added.forEach(check);
      LibrarySet all = set.with(added);
      boolean accepted =
          (replace || added.stream().allMatch(each -> set.library(each.name()) == null))
              && added.stream()
                  .allMatch(each -> each.name().length() <= MetadataLimits.MAX_NAME_BYTES)
              && fits(all.all().size(), all.texts().stream().mapToLong(ByteString::size).sum())
              && all.codeBytes() <= LibrarySet.MAX_CODE_BYTES;
      return accepted ? all : null;
    } catch (CommandException invalid) {
      return null;
    }
  }

  private static boolean fits(int libraries, long textBytes) {
    return libraries <= MetadataLimits.MAX_LIBRARIES
        && textBytes <= MetadataLimits.MAX_LIBRARY_BYTES;
  }
}
