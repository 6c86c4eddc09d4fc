package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.LibraryFunction;
import io.flotilla.statemachine.scripting.interpreter.LuaBuffer;
import io.flotilla.statemachine.scripting.values.LuaFunction;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The {@code string} library, whose functions are also the methods of strings. Letters are ASCII
 * only. There is no {@code dump}, because binary chunks are not supported.
 */
public final class StringLibrary {
  private StringLibrary() {}

  /** Creates the library. */
  public static Library library() {
    return Library.named("string")
        .function("byte", StringLibrary::byteCodes)
        .function("char", StringLibrary::characters)
        .function("find", call -> search(call, true))
        .function("format", StringFormat::format)
        .function("gfind", StringLibrary::gmatch)
        .function("gmatch", StringLibrary::gmatch)
        .function("gsub", StringLibrary::gsub)
        .function("len", call -> call.push(call.string(1).length()))
        .function("lower", call -> flipCase(call, 'A', 'Z'))
        .function("match", call -> search(call, false))
        .function("rep", StringLibrary::rep)
        .function("reverse", StringLibrary::reverse)
        .function("sub", StringLibrary::sub)
        .function("upper", call -> flipCase(call, 'a', 'z'));
  }

  /** Copies a byte range into a new string and charges for it. */
  static LuaString substring(Call call, byte[] bytes, int start, int length) {
    call.chargeStepsForBytes(length);
    call.chargeBytes((long) length + LuaString.OVERHEAD_BYTES);
    return LuaString.of(Arrays.copyOfRange(bytes, start, start + length));
  }

  /** Resolves a one-based position; a negative one counts from the end. */
  private static long resolvePosition(long index, int length) {
    return index >= 0 ? index : Math.max(0, length + index + 1);
  }

  private static void sub(Call call) {
    LuaString text = call.string(1);
    long from = Math.max(1, resolvePosition(call.integer(2), text.length()));
    long to = Math.min(text.length(), resolvePosition(call.integer(3, -1), text.length()));
    if (from > to) {
      call.push(LuaString.EMPTY);
    } else if (from == 1 && to == text.length()) {
      call.push(text);
    } else {
      call.push(substring(call, text.bytes(), (int) from - 1, (int) (to - from + 1)));
    }
  }

  private static void byteCodes(Call call) {
    LuaString text = call.string(1);
    long first = resolvePosition(call.integer(2, 1), text.length());
    long to = Math.min(text.length(), resolvePosition(call.integer(3, first), text.length()));
    long from = Math.max(1, first);
    if (to - from + 1 > BaseLibrary.MAX_STACK_VALUES - call.count()) {
      throw call.error("stack overflow (string slice too long)");
    }
    call.chargeSteps(Math.max(0, (to - from) / 4));
    for (long i = from; i <= to; i++) {
      call.push(text.byteAt((int) i - 1));
    }
  }

  private static void characters(Call call) {
    LuaBuffer text = call.newBuffer(call.count());
    for (int i = 1; i <= call.count(); i++) {
      int code = (int) call.integer(i);
      if (code < 0 || code > 255) {
        throw call.badArgument(i, "invalid value");
      }
      text.add(code);
    }
    call.push(text);
  }

  private static void rep(Call call) {
    LuaString text = call.string(1);
    int count = Math.max(0, (int) call.integer(2));
    long length = (long) count * text.length();
    LuaBuffer result = call.newBuffer(length);
    call.chargeSteps(text.length() == 0 ? 0 : count / 4);
    call.budget().chargeOverhead(text.length() == 0 ? 0 : count / 4);
    result.repeat(text, count);
    call.push(result);
  }

  private static void reverse(Call call) {
    LuaString text = call.string(1);
    LuaBuffer result = call.newBuffer(text.length());
    call.chargeSteps(text.length() / 8);
    for (int i = text.length() - 1; i >= 0; i--) {
      result.add(text.byteAt(i));
    }
    call.push(result);
  }

  /** Flips the case of the letters from {@code first} to {@code last}. */
  private static void flipCase(Call call, int first, int last) {
    LuaString text = call.string(1);
    LuaBuffer result = call.newBuffer(text.length());
    call.chargeSteps(text.length() / 8);
    for (int i = 0; i < text.length(); i++) {
      int c = text.byteAt(i);
      result.add(c >= first && c <= last ? c ^ 0x20 : c);
    }
    call.push(result);
  }

  // ---- patterns

  private static void search(Call call, boolean find) {
    LuaString text = call.string(1);
    LuaString pattern = call.string(2);
    long index = resolvePosition(call.integer(3, 1), text.length()) - 1;
    int from = (int) Math.min(text.length(), Math.max(0, index));
    call.chargeSteps(pattern.length() / 16);
    if (find && (call.isTrue(4) || PatternMatch.isPlain(pattern.bytes()))) {
      call.chargeStepsForBytes(4L * (text.length() - from));
      int offset = PatternMatch.indexOf(call, text.bytes(), pattern.bytes(), from);
      if (offset < 0) {
        call.push((Object) null);
      } else {
        call.push(offset + 1);
        call.push(offset + pattern.length());
      }
      return;
    }
    boolean anchored = pattern.length() > 0 && pattern.byteAt(0) == '^';
    PatternMatch match = new PatternMatch(call, text, pattern);
    for (int offset = from; offset <= text.length(); offset++) {
      int end = match.matchAt(offset, anchored ? 1 : 0);
      if (end >= 0) {
        if (find) {
          call.push(offset + 1);
          call.push(end);
        }
        pushCaptures(call, match, offset, end, !find);
        return;
      }
      if (anchored) {
        break;
      }
    }
    call.push((Object) null);
  }

  private static void pushCaptures(
      Call call, PatternMatch match, int start, int end, boolean orWhole) {
    int count = orWhole || match.hasCaptures() ? match.valueCount() : 0;
    for (int i = 0; i < count; i++) {
      call.push(match.value(i, start, end));
    }
  }

  private static void gmatch(Call call) {
    LuaString text = call.string(1);
    LuaString pattern = call.string(2);
    int[] next = {0};
    call.push(
        new LibraryFunction(
            "gmatch",
            call.budget(),
            inner -> nextMatch(inner, text, pattern, next),
            text,
            pattern));
  }

  private static void nextMatch(Call call, LuaString text, LuaString pattern, int[] next) {
    PatternMatch match = new PatternMatch(call, text, pattern);
    for (int offset = next[0]; offset <= text.length(); offset++) {
      int end = match.matchAt(offset, 0);
      if (end >= 0) {
        next[0] = end == offset ? end + 1 : end;
        pushCaptures(call, match, offset, end, true);
        return;
      }
    }
    next[0] = text.length() + 1;
    call.push((Object) null);
  }

  private static void gsub(Call call) {
    LuaString text = call.string(1);
    LuaString pattern = call.string(2);
    Object replacement = call.value(3);
    LuaString template = Values.toLuaString(replacement);
    if (template == null
        && !(replacement instanceof LuaFunction)
        && !(replacement instanceof LuaTable)) {
      throw call.badArgument(3, "string/function/table expected");
    }
    int maxReplacements = (int) call.integer(4, text.length() + 1L);
    boolean anchored = pattern.length() > 0 && pattern.byteAt(0) == '^';
    PatternMatch match = new PatternMatch(call, text, pattern);
    LuaBuffer result = call.newBuffer(text.length());
    int offset = 0;
    int count = 0;
    while (count < maxReplacements) {
      int end = match.matchAt(offset, anchored ? 1 : 0);
      if (end >= 0) {
        count++;
        replace(call, match, text, offset, end, template, replacement, result);
      }
      if (end > offset) {
        offset = end;
      } else if (offset < text.length()) {
        result.add(text.byteAt(offset++));
      } else {
        break;
      }
      if (anchored) {
        break;
      }
    }
    if (offset < text.length()) {
      result.add(text.bytes(), offset, text.length() - offset);
    }
    call.push(result);
    call.push(count);
  }

  @SuppressWarnings("TooManyParameters")
  private static void replace(
      Call call,
      PatternMatch match,
      LuaString text,
      int start,
      int end,
      @Nullable LuaString template,
      @Nullable Object replacement,
      LuaBuffer result) {
    if (template != null) {
      expand(call, match, start, end, template, result);
      return;
    }
    Object value;
    if (replacement instanceof LuaTable) {
      value = call.index(replacement, match.value(0, start, end));
    } else {
      @Nullable Object[] captures = new Object[match.valueCount()];
      for (int i = 0; i < captures.length; i++) {
        captures[i] = match.value(i, start, end);
      }
      value = call.invoke(replacement, captures);
    }
    LuaString substitute = Values.toLuaString(value);
    if (substitute != null) {
      result.add(substitute);
    } else if (Values.isTrue(value)) {
      throw call.error("invalid replacement value (a " + Values.type(value) + ")");
    } else {
      result.add(text.bytes(), start, end - start);
    }
  }

  /** Appends a replacement string, expanding captures such as {@code %1}. */
  private static void expand(
      Call call, PatternMatch match, int start, int end, LuaString template, LuaBuffer result) {
    call.chargeSteps(template.length() / 8);
    int i = 0;
    while (i < template.length()) {
      int c = template.byteAt(i++);
      if (c != '%') {
        result.add(c);
        continue;
      }
      int next = i < template.length() ? template.byteAt(i) : 0;
      i++;
      if (next < '0' || next > '9') {
        result.add(next);
        continue;
      }
      Object value =
          next == '0'
              ? substring(call, match.subject(), start, end - start)
              : match.value(next - '1', start, end);
      LuaString substitute = Values.toLuaString(value);
      result.add(substitute == null ? LuaString.EMPTY : substitute);
    }
  }
}
