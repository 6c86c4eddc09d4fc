package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.HexFormat;
import java.util.Locale;
import java.util.function.IntBinaryOperator;

/** The {@code bit} library: 32-bit operations with signed results. */
public final class BitLibrary {
  /** Adding this number moves the integer part into the low 32 bits of the mantissa. */
  private static final double SHIFT_OUT_FRACTION = 0x1.8p52;

  private static final int HEX_DIGITS = 8;

  private BitLibrary() {}

  /** Creates the library. */
  static Library library() {
    return Library.named("bit")
        .function("tobit", call -> call.push(bits(call, 1)))
        .function("bnot", call -> call.push(~bits(call, 1)))
        .function("band", call -> fold(call, (a, b) -> a & b))
        .function("bor", call -> fold(call, (a, b) -> a | b))
        .function("bxor", call -> fold(call, (a, b) -> a ^ b))
        .function("lshift", call -> shift(call, (a, distance) -> a << distance))
        .function("rshift", call -> shift(call, (a, distance) -> a >>> distance))
        .function("arshift", call -> shift(call, (a, distance) -> a >> distance))
        .function("rol", call -> shift(call, Integer::rotateLeft))
        .function("ror", call -> shift(call, Integer::rotateRight))
        .function("bswap", call -> call.push(Integer.reverseBytes(bits(call, 1))))
        .function("tohex", BitLibrary::tohex);
  }

  /** Returns an argument rounded half to even and truncated to 32 bits. */
  private static int bits(Call call, int index) {
    return (int) Double.doubleToLongBits(call.number(index) + SHIFT_OUT_FRACTION);
  }

  private static void fold(Call call, IntBinaryOperator operator) {
    int result = bits(call, 1);
    for (int i = 2; i <= call.count(); i++) {
      call.chargeSteps(1);
      result = operator.applyAsInt(result, bits(call, i));
    }
    call.push(result);
  }

  private static void shift(Call call, IntBinaryOperator operator) {
    int value = bits(call, 1);
    call.push(operator.applyAsInt(value, bits(call, 2) & 31));
  }

  /** Returns the low-order hex digits; a negative digit count selects upper case. */
  private static void tohex(Call call) {
    String all = HexFormat.of().toHexDigits(bits(call, 1));
    int requestedDigits = call.count() < 2 ? HEX_DIGITS : bits(call, 2);
    long digits = Math.min(HEX_DIGITS, Math.abs((long) requestedDigits));
    String hex = all.substring(HEX_DIGITS - (int) digits);
    call.push(LuaString.of(requestedDigits < 0 ? hex.toUpperCase(Locale.ROOT) : hex));
  }
}
