package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.LuaBuffer;
import io.flotilla.statemachine.scripting.values.CNumberFormat;
import io.flotilla.statemachine.scripting.values.LuaFunction;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import org.jspecify.annotations.Nullable;

/**
 * The {@code table} library, including the deprecated {@code getn}, {@code foreach} and {@code
 * foreachi}.
 */
public final class TableLibrary {
  private TableLibrary() {}

  /** Creates the library. */
  public static Library library() {
    return Library.named("table")
        .function("concat", TableLibrary::concat)
        .function("foreach", TableLibrary::foreach)
        .function("foreachi", TableLibrary::foreachi)
        .function("getn", call -> call.push(call.table(1).length()))
        .function("insert", TableLibrary::insert)
        .function("maxn", TableLibrary::maxn)
        .function("remove", TableLibrary::remove)
        .function("setn", TableLibrary::setn)
        .function("sort", TableLibrary::sort);
  }

  private static void concat(Call call) {
    LuaTable table = call.table(1);
    LuaString separator = call.string(2, LuaString.EMPTY);
    int from = (int) call.integer(3, 1);
    int to = call.isNil(4) ? table.length() : (int) call.integer(4);
    LuaBuffer buffer = call.newBuffer(64);
    for (long i = from; i <= to; i++) {
      Object value = table.get((int) i);
      if (value instanceof LuaString part) {
        call.chargeSteps(1);
        buffer.add(part);
      } else if (value instanceof Double number) {
        call.chargeSteps(CNumberFormat.steps(number));
        buffer.add(CNumberFormat.format(number));
      } else {
        throw call.error(
            "invalid value (" + Values.type(value) + ") at index " + i + " in table for 'concat'");
      }
      if (i != to) {
        buffer.add(separator);
      }
    }
    call.push(buffer);
  }

  private static void insert(Call call) {
    LuaTable table = call.table(1);
    int end = table.length() + 1;
    switch (call.count()) {
      case 2 -> call.checkWritable(table).put(end, call.value(2));
      case 3 -> {
        int index = (int) call.integer(2);
        call.chargeSteps(Math.max(0, ((long) end - index) / 2));
        for (int i = Math.max(index, end); i > index; i--) {
          call.checkWritable(table).put(i, table.get(i - 1));
        }
        call.checkWritable(table).put(index, call.value(3));
      }
      default -> throw call.error("wrong number of arguments to 'insert'");
    }
  }

  private static void remove(Call call) {
    LuaTable table = call.table(1);
    int end = table.length();
    int index = (int) call.integer(2, end);
    if (index < 1 || index > end) {
      return;
    }
    call.checkWritable(table);
    call.push(table.get(index));
    call.chargeSteps((end - index) / 2);
    for (int i = index; i < end; i++) {
      table.put(i, table.get(i + 1));
    }
    table.put(end, null);
  }

  private static void maxn(Call call) {
    LuaTable table = call.table(1);
    double max = 0;
    for (int position = table.next(-1); position >= 0; position = table.next(position)) {
      call.chargeSteps(1);
      if (table.keyAt(position) instanceof Double number && number > max) {
        max = number;
      }
    }
    call.push(max);
  }

  private static void setn(Call call) {
    call.table(1);
    throw call.error("'setn' is obsolete");
  }

  private static void foreach(Call call) {
    LuaTable table = call.table(1);
    LuaFunction function = call.function(2);
    for (int position = table.next(-1); position >= 0; ) {
      Object key = table.keyAt(position);
      Object result = call.invoke(function, key, table.valueAt(position));
      if (result != null) {
        call.push(result);
        return;
      }
      position = table.next(table.positionOf(key));
    }
  }

  private static void foreachi(Call call) {
    LuaTable table = call.table(1);
    LuaFunction function = call.function(2);
    int count = table.length();
    for (int i = 1; i <= count; i++) {
      Object result = call.invoke(function, Values.box(i), table.get(i));
      if (result != null) {
        call.push(result);
        return;
      }
    }
  }

  private static void sort(Call call) {
    LuaTable table = call.table(1);
    int count = table.length();
    LuaFunction order = call.isNil(2) ? null : call.function(2);
    new Quicksort(call, call.checkWritable(table), order).sort(1, count);
  }

  /**
   * Sedgewick's median-of-three quicksort, in the same variant as Redis's Lua. Scripts can observe
   * the variant through the order of equal elements and the effect of an inconsistent order
   * function.
   *
   * <p>Recurses into the smaller partition and loops over the larger, so the depth is at most 31.
   */
  private record Quicksort(Call call, LuaTable table, @Nullable LuaFunction order) {
    private boolean less(@Nullable Object value, @Nullable Object than) {
      call.chargeSteps(2);
      return call.isLess(order, value, than);
    }

    /** Swaps the values at two indexes if they are out of order. */
    private void order(int low, int high) {
      Object atLow = table.get(low);
      Object atHigh = table.get(high);
      if (less(atHigh, atLow)) {
        table.put(low, atHigh);
        table.put(high, atLow);
      }
    }

    private void swap(int one, int other) {
      Object value = table.get(one);
      table.put(one, table.get(other));
      table.put(other, value);
    }

    void sort(int from, int to) {
      int low = from;
      int high = to;
      while (low < high) {
        order(low, high);
        if (high - low == 1) {
          return;
        }
        int middle = (low + high) >>> 1;
        Object value = table.get(middle);
        Object lowValue = table.get(low);
        if (less(value, lowValue)) {
          table.put(middle, lowValue);
          table.put(low, value);
        } else {
          order(middle, high);
        }
        if (high - low == 2) {
          return;
        }
        int pivot = partition(low, high, middle);
        if (pivot - low < high - pivot) {
          sort(low, pivot - 1);
          low = pivot + 1;
        } else {
          sort(pivot + 1, high);
          high = pivot - 1;
        }
      }
    }

    /** Partitions around the middle value and returns its final index. */
    private int partition(int low, int high, int middle) {
      Object pivot = table.get(middle);
      swap(middle, high - 1);
      int up = low;
      int down = high - 1;
      while (true) {
        while (less(table.get(++up), pivot)) {
          check(up < high);
        }
        while (less(pivot, table.get(--down))) {
          check(down > low);
        }
        if (down < up) {
          swap(high - 1, up);
          return up;
        }
        swap(up, down);
      }
    }

    private void check(boolean inside) {
      if (!inside) {
        throw call.error("invalid order function for sorting");
      }
    }
  }
}
