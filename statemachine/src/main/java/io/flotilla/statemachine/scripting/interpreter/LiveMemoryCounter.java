package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Measures a script's live memory when its memory budget runs out. Like a GC mark phase, it visits
 * each object reachable from the globals and the stacks once. Objects shared between invocations
 * are free.
 *
 * <p>Registers above the top of each stack are not counted. Most hold stale values of returned
 * functions, and must be cleared so that the JVM can collect those too. But an allocation can
 * happen while arguments or results are passed in them, so that waits for the next instruction.
 */
final class LiveMemoryCounter {
  private final Budget budget;
  private final int epoch;
  private final Consumer<Coroutine> onStack;
  private final Deque<Object> gray = new ArrayDeque<>();
  private long bytes;

  /**
   * Starts a mark phase.
   *
   * @param epoch must be unique within this script invocation
   * @param onStack receives each live thread, to clear its unused registers
   */
  LiveMemoryCounter(Budget budget, int epoch, Consumer<Coroutine> onStack) {
    this.onStack = onStack;
    this.budget = budget;
    this.epoch = epoch;
  }

  /** Counts a table that is read-only for scripts but belongs to this invocation. */
  void countGlobals(LuaTable globals) {
    traverse(globals);
    count(null);
  }

  /** Counts everything reachable from this root that is not yet marked. */
  void count(@Nullable Object root) {
    mark(root);
    while (!gray.isEmpty()) {
      switch (gray.pop()) {
        case LuaTable table -> traverse(table);
        case Coroutine coroutine -> traverse(coroutine);
        case Closure closure -> traverse(closure);
        case LibraryFunction function -> {
          bytes += LibraryFunction.FOOTPRINT_BYTES;
          mark(function.upvalues);
        }
        default -> throw new IllegalStateException("unexpected object type in the gray stack");
      }
    }
  }

  long bytes() {
    return bytes;
  }

  private void mark(@Nullable Object value) {
    switch (value) {
      case LuaString text when text.mark(epoch) ->
          bytes += LuaString.OVERHEAD_BYTES + text.length();
      case LuaTable table when !table.isReadOnly() && table.mark(epoch) -> gray.push(table);
      case Coroutine coroutine when coroutine.markEpoch != epoch -> {
        coroutine.markEpoch = epoch;
        gray.push(coroutine);
      }
      case Closure closure when closure.markEpoch != epoch -> {
        closure.markEpoch = epoch;
        gray.push(closure);
      }
      case LibraryFunction function
          when function.upvalues.length > 0 && function.markEpoch != epoch -> {
        function.markEpoch = epoch;
        gray.push(function);
      }
      case UpvalueCell cell when cell.markEpoch != epoch -> {
        cell.markEpoch = epoch;
        bytes += UpvalueCell.FOOTPRINT_BYTES;
        mark(cell.value);
      }
      case null, default -> {}
    }
  }

  private void mark(@Nullable Object[] values) {
    budget.chargeSteps(values.length / 4 + 1);
    for (Object value : values) {
      mark(value);
    }
  }

  private void traverse(LuaTable table) {
    bytes += table.footprint();
    mark(table.metatable());
    for (int position = table.next(-1); position >= 0; position = table.next(position)) {
      budget.chargeSteps(1);
      mark(table.keyAt(position));
      mark(table.valueAt(position));
    }
  }

  private void traverse(Closure closure) {
    bytes += Closure.footprint(closure.cells.length) + closure.code.cost.markAndSize(epoch);
    mark(closure.cells);
  }

  private void traverse(Coroutine coroutine) {
    bytes += coroutine.footprint();
    for (int i = 0; i < coroutine.depth; i++) {
      mark(coroutine.frames[i].closure);
    }
    budget.chargeSteps(coroutine.values.length / 4 + 1);
    onStack.accept(coroutine);
    int used = coroutine.usedRegisters();
    for (int i = 0; i < used; i++) {
      mark(coroutine.values[i]);
    }
    mark(coroutine.resumer);
  }
}
