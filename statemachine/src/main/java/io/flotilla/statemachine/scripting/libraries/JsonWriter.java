package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.LuaBuffer;
import io.flotilla.statemachine.scripting.libraries.JsonLibrary.Settings;
import io.flotilla.statemachine.scripting.values.CNumberFormat;
import io.flotilla.statemachine.scripting.values.LightUserdata;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes a value as JSON. A table is an array if its keys are positive integers and it is not too
 * sparse; an empty table is an object.
 *
 * <p>Open tables are kept on an explicit stack, because deep nesting would overflow the Java stack.
 */
final class JsonWriter {
  private static final int NO_ARRAY = -1;
  private static final int LEVEL_BYTES = 40;
  private static final String HEX = "0123456789abcdef";

  private final Call call;
  private final Settings settings;
  private final LuaBuffer buffer;
  private final List<Level> open = new ArrayList<>();

  /** A table that is being written. */
  private static final class Level {
    final LuaTable table;

    /** The length of an array; not positive for an object. */
    final int length;

    /** The last element written: its index in an array, or its iteration position in an object. */
    int last;

    Level(LuaTable table, int length) {
      this.table = table;
      this.length = length;
      this.last = length > 0 ? 0 : -1;
    }
  }

  JsonWriter(Call call, Settings settings, LuaBuffer buffer) {
    this.call = call;
    this.settings = settings;
    this.buffer = buffer;
  }

  /** Writes a value, including nested values. */
  void write(@Nullable Object value) {
    begin(value);
    while (!open.isEmpty()) {
      Level level = open.getLast();
      if (level.length > 0) {
        element(level);
      } else {
        field(level);
      }
    }
  }

  /** Writes a scalar, or opens a table. */
  private void begin(@Nullable Object value) {
    call.chargeSteps(1);
    switch (value) {
      case null -> buffer.add("null");
      case LightUserdata nullPointer -> buffer.add("null");
      case Boolean bool -> buffer.add(bool ? "true" : "false");
      case Double number -> number(number);
      case LuaString string -> string(string);
      case LuaTable table -> {
        int depth = open.size() + 1;
        if (depth > settings.encodeMaxDepth) {
          throw call.error("Cannot serialise, excessive nesting (" + depth + ")");
        }
        call.chargeBytes(LEVEL_BYTES);
        boolean marked = isMarkedAsArray(table);
        int length = marked ? table.length() : arrayLength(table);
        if (marked && length == 0) {
          buffer.add("[]");
        } else {
          buffer.add(length > 0 ? '[' : '{');
          open.add(new Level(table, length));
        }
      }
      default -> throw call.error(JsonLibrary.serializeError(value, "type not supported"));
    }
  }

  private boolean isMarkedAsArray(LuaTable table) {
    LuaTable metatable = table.metatable();
    if (!settings.hasArrayMarks || metatable == null) {
      return false;
    }
    Object mark = metatable.get(JsonLibrary.ARRAY_MARK);
    return mark != null && !mark.equals(false);
  }

  private void element(Level level) {
    if (level.last == level.length) {
      buffer.add(']');
      open.removeLast();
      return;
    }
    if (level.last > 0) {
      buffer.add(',');
    }
    level.last++;
    begin(level.table.get(level.last));
  }

  private void field(Level level) {
    int position = level.table.next(level.last);
    if (position < 0) {
      buffer.add('}');
      open.removeLast();
      return;
    }
    if (level.last >= 0) {
      buffer.add(',');
    }
    level.last = position;
    Object key = level.table.keyAt(position);
    switch (key) {
      case LuaString string -> string(string);
      case Double number -> {
        buffer.add('"');
        number(number);
        buffer.add('"');
      }
      default ->
          throw call.error(JsonLibrary.serializeError(key, "table key must be a number or string"));
    }
    buffer.add(':');
    begin(level.table.valueAt(position));
  }

  private void number(double number) {
    call.chargeSteps(CNumberFormat.steps(number));
    if (JsonLibrary.isInvalid(number)) {
      switch (settings.encodesInvalid) {
        case 0 -> throw call.error(JsonLibrary.serializeError(number, "must not be NaN or Inf"));
        case 1 -> buffer.add(Double.isNaN(number) ? "nan" : number > 0 ? "inf" : "-inf");
        default -> buffer.add("null");
      }
    } else {
      buffer.add(
          settings.numberPrecision == 14
              ? CNumberFormat.format(number)
              : CNumberFormat.general(number, settings.numberPrecision, false));
    }
  }

  private void string(LuaString string) {
    byte[] bytes = string.bytes();
    call.chargeSteps(bytes.length / 8);
    buffer.add('"');
    int from = 0; // start of the run of bytes that need no escaping
    for (int i = 0; i < bytes.length; i++) {
      byte b = bytes[i];
      if ((b >= 0 && b < ' ') || b == '"' || b == '\\' || b == '/' || b == 127) {
        buffer.add(bytes, from, i - from);
        from = i + 1;
        escaped(b);
      }
    }
    buffer.add(bytes, from, bytes.length - from);
    buffer.add('"');
  }

  private void escaped(byte b) {
    buffer.add('\\');
    switch (b) {
      case '\b' -> buffer.add('b');
      case '\t' -> buffer.add('t');
      case '\n' -> buffer.add('n');
      case '\f' -> buffer.add('f');
      case '\r' -> buffer.add('r');
      case '"', '\\', '/' -> buffer.add(b);
      default -> buffer.add("u00").add(HEX.charAt(b >> 4)).add(HEX.charAt(b & 15));
    }
  }

  private int arrayLength(LuaTable table) {
    double maxIndex = 0;
    long count = 0;
    for (int position = table.next(-1); position >= 0; position = table.next(position)) {
      call.chargeSteps(1);
      if (!(table.keyAt(position) instanceof Double key)
          || key < 1
          || key != Math.rint(key)
          || key > Integer.MAX_VALUE) {
        return NO_ARRAY;
      }
      maxIndex = Math.max(maxIndex, key);
      count++;
    }
    boolean sparse =
        settings.sparseRatio > 0
            && maxIndex > count * (double) settings.sparseRatio
            && maxIndex > settings.sparseSafe;
    if (sparse && settings.convertsSparse == 0) {
      throw call.error(JsonLibrary.serializeError(table, "excessively sparse array"));
    }
    return sparse ? NO_ARRAY : (int) maxIndex;
  }
}
