package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.LibraryFunction;
import io.flotilla.statemachine.scripting.interpreter.Text;
import io.flotilla.statemachine.scripting.values.LuaFunction;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * {@code string}, which strings have as methods too. Letters are ASCII's. There is no {@code dump}:
 * bytecode is none of ours.
 */
public final class StringLibrary {
  private StringLibrary() {}

  /** The library. */
  public static Library library() {
    return Library.named("string")
        .function("byte", StringLibrary::codes)
        .function("char", StringLibrary::characters)
        .function("find", call -> search(call, true))
        .function("format", StringFormat::format)
        .function("gfind", StringLibrary::gmatch)
        .function("gmatch", StringLibrary::gmatch)
        .function("gsub", StringLibrary::gsub)
        .function("len", call -> call.give(call.string(1).length()))
        .function("lower", call -> mapped(call, 'A', 'Z'))
        .function("match", call -> search(call, false))
        .function("rep", StringLibrary::rep)
        .function("reverse", StringLibrary::reverse)
        .function("sub", StringLibrary::sub)
        .function("upper", call -> mapped(call, 'a', 'z'));
  }

  /** Some bytes of an array as a string of their own, paid for. */
  static LuaString part(Call call, byte[] bytes, int start, int length) {
    call.stepsForBytes(length);
    call.bytes((long) length + LuaString.OVERHEAD_BYTES);
    return LuaString.of(Arrays.copyOfRange(bytes, start, start + length));
  }

  /** A place counted from 1, or from the end if it is negative. */
  private static long place(long index, int length) {
    return index >= 0 ? index : Math.max(0, length + index + 1);
  }

  private static void sub(Call call) {
    LuaString text = call.string(1);
    long from = Math.max(1, place(call.integer(2), text.length()));
    long to = Math.min(text.length(), place(call.integer(3, -1), text.length()));
    if (from > to) {
      call.give(LuaString.EMPTY);
    } else if (from == 1 && to == text.length()) {
      call.give(text);
    } else {
      call.give(part(call, text.bytes(), (int) from - 1, (int) (to - from + 1)));
    }
  }

  private static void codes(Call call) {
    LuaString text = call.string(1);
    long first = place(call.integer(2, 1), text.length());
    long to = Math.min(text.length(), place(call.integer(3, first), text.length()));
    long from = Math.max(1, first);
    if (to - from + 1 > BaseLibrary.MOST_VALUES - call.count()) {
      throw call.error("stack overflow (string slice too long)");
    }
    call.steps(Math.max(0, (to - from) / 4));
    for (long i = from; i <= to; i++) {
      call.give(text.at((int) i - 1));
    }
  }

  private static void characters(Call call) {
    Text text = call.text(call.count());
    for (int i = 1; i <= call.count(); i++) {
      int code = (int) call.integer(i);
      if (code < 0 || code > 255) {
        throw call.badArgument(i, "invalid value");
      }
      text.add(code);
    }
    call.give(text);
  }

  private static void rep(Call call) {
    LuaString text = call.string(1);
    int count = Math.max(0, (int) call.integer(2));
    long length = (long) count * text.length();
    Text result = call.text(length);
    call.steps(text.length() == 0 ? 0 : count / 4);
    call.budget().overhead(text.length() == 0 ? 0 : count / 4);
    for (int i = 0; i < count && text.length() > 0; i++) {
      result.add(text);
    }
    call.give(result);
  }

  private static void reverse(Call call) {
    LuaString text = call.string(1);
    Text result = call.text(text.length());
    call.steps(text.length() / 8);
    for (int i = text.length() - 1; i >= 0; i--) {
      result.add(text.at(i));
    }
    call.give(result);
  }

  /** Letters of one case, from first to last, become those of the other. */
  private static void mapped(Call call, int first, int last) {
    LuaString text = call.string(1);
    Text result = call.text(text.length());
    call.steps(text.length() / 8);
    for (int i = 0; i < text.length(); i++) {
      int c = text.at(i);
      result.add(c >= first && c <= last ? c ^ 0x20 : c);
    }
    call.give(result);
  }

  // ---- patterns

  private static void search(Call call, boolean find) {
    LuaString text = call.string(1);
    LuaString pattern = call.string(2);
    long index = place(call.integer(3, 1), text.length()) - 1;
    int from = (int) Math.min(text.length(), Math.max(0, index));
    call.steps(pattern.length() / 16);
    if (find && (call.isTrue(4) || PatternMatch.isPlain(pattern.bytes()))) {
      call.stepsForBytes(4L * (text.length() - from));
      int at = PatternMatch.indexOf(call, text.bytes(), pattern.bytes(), from);
      if (at < 0) {
        call.give((Object) null);
      } else {
        call.give(at + 1);
        call.give(at + pattern.length());
      }
      return;
    }
    boolean anchored = pattern.length() > 0 && pattern.at(0) == '^';
    PatternMatch match = new PatternMatch(call, text, pattern);
    for (int at = from; at <= text.length(); at++) {
      int end = match.at(at, anchored ? 1 : 0);
      if (end >= 0) {
        if (find) {
          call.give(at + 1);
          call.give(end);
        }
        giveCaptures(call, match, at, end, !find);
        return;
      }
      if (anchored) {
        break;
      }
    }
    call.give((Object) null);
  }

  private static void giveCaptures(
      Call call, PatternMatch match, int start, int end, boolean orWhole) {
    int count = orWhole || match.hasCaptures() ? match.values() : 0;
    for (int i = 0; i < count; i++) {
      call.give(match.value(i, start, end));
    }
  }

  private static void gmatch(Call call) {
    LuaString text = call.string(1);
    LuaString pattern = call.string(2);
    int[] next = {0};
    call.give(
        new LibraryFunction(
            "gmatch",
            call.budget(),
            inner -> nextMatch(inner, text, pattern, next),
            text,
            pattern));
  }

  private static void nextMatch(Call call, LuaString text, LuaString pattern, int[] next) {
    PatternMatch match = new PatternMatch(call, text, pattern);
    for (int at = next[0]; at <= text.length(); at++) {
      int end = match.at(at, 0);
      if (end >= 0) {
        next[0] = end == at ? end + 1 : end;
        giveCaptures(call, match, at, end, true);
        return;
      }
    }
    next[0] = text.length() + 1;
    call.give((Object) null);
  }

  private static void gsub(Call call) {
    LuaString text = call.string(1);
    LuaString pattern = call.string(2);
    Object replacement = call.value(3);
    LuaString words = Values.toText(replacement);
    if (words == null
        && !(replacement instanceof LuaFunction)
        && !(replacement instanceof LuaTable)) {
      throw call.badArgument(3, "string/function/table expected");
    }
    int most = (int) call.integer(4, text.length() + 1L);
    boolean anchored = pattern.length() > 0 && pattern.at(0) == '^';
    PatternMatch match = new PatternMatch(call, text, pattern);
    Text result = call.text(text.length());
    int at = 0;
    int count = 0;
    while (count < most) {
      int end = match.at(at, anchored ? 1 : 0);
      if (end >= 0) {
        count++;
        replace(call, match, text, at, end, words, replacement, result);
      }
      if (end > at) {
        at = end;
      } else if (at < text.length()) {
        result.add(text.at(at++));
      } else {
        break;
      }
      if (anchored) {
        break;
      }
    }
    if (at < text.length()) {
      result.add(text.bytes(), at, text.length() - at);
    }
    call.give(result);
    call.give(count);
  }

  @SuppressWarnings("TooManyParameters")
  private static void replace(
      Call call,
      PatternMatch match,
      LuaString text,
      int start,
      int end,
      @Nullable LuaString words,
      @Nullable Object replacement,
      Text result) {
    if (words != null) {
      expand(call, match, start, end, words, result);
      return;
    }
    Object value;
    if (replacement instanceof LuaTable) {
      value = call.index(replacement, match.value(0, start, end));
    } else {
      @Nullable Object[] captures = new Object[match.values()];
      for (int i = 0; i < captures.length; i++) {
        captures[i] = match.value(i, start, end);
      }
      value = call.invoke(replacement, captures);
    }
    LuaString shown = Values.toText(value);
    if (shown != null) {
      result.add(shown);
    } else if (Values.isTrue(value)) {
      throw call.error("invalid replacement value (a " + Values.type(value) + ")");
    } else {
      result.add(text.bytes(), start, end - start);
    }
  }

  /** Adds words in which {@code %1} stands for a capture. */
  private static void expand(
      Call call, PatternMatch match, int start, int end, LuaString words, Text result) {
    call.steps(words.length() / 8);
    int i = 0;
    while (i < words.length()) {
      int c = words.at(i++);
      if (c != '%') {
        result.add(c);
        continue;
      }
      int next = i < words.length() ? words.at(i) : 0;
      i++;
      if (next < '0' || next > '9') {
        result.add(next);
        continue;
      }
      Object value =
          next == '0'
              ? part(call, match.subject(), start, end - start)
              : match.value(next - '1', start, end);
      LuaString shown = Values.toText(value);
      result.add(shown == null ? LuaString.EMPTY : shown);
    }
  }
}
