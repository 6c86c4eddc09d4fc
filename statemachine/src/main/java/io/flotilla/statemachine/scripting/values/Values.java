package io.flotilla.statemachine.scripting.values;

import io.flotilla.statemachine.bytes.Ascii;
import org.jspecify.annotations.Nullable;

/**
 * The Java representation of Lua values, and the basic operations on all of them.
 *
 * <table>
 *  <caption>Lua types and their Java representations</caption> <tr><td>nil</td><td>{@code null}</td></tr> <tr><td>boolean</td><td>{@code Boolean.TRUE}, {@code Boolean.FALSE}</td></tr> <tr><td>number</td><td>{@code Double}</td></tr> <tr><td>string</td><td>{@link LuaString}</td></tr> <tr><td>table</td><td>{@link LuaTable}</td></tr> <tr><td>function</td><td>{@link LuaFunction}</td></tr> <tr><td>userdata</td><td>{@link LightUserdata}</td></tr> <tr><td>thread</td><td>the interpreter's coroutine: any other {@link LuaObject}</td></tr>
 * </table>
 */
@SuppressWarnings("ReferenceEquality") // sentinel and identity comparisons
public final class Values {
  /**
   * Comparing strings of at least this length, as keys or with {@code ==}, is charged by length.
   */
  public static final int LONG_STRING = 128;

  private static final long FIRST_ADDRESS = 0x550000000000L;
  private static final int CACHE_MIN = -128;
  private static final Double[] BOX_CACHE = new Double[1152];

  static {
    for (int i = 0; i < BOX_CACHE.length; i++) {
      BOX_CACHE[i] = (double) (i + CACHE_MIN);
    }
  }

  private Values() {}

  /** Boxes a number; small integers are cached. */
  public static Double box(double number) {
    int intValue = (int) number;
    int index = intValue - CACHE_MIN;
    return intValue == number
            && index >= 0
            && index < BOX_CACHE.length
            && (intValue != 0 || 1 / number > 0)
        ? BOX_CACHE[index]
        : (Double) number;
  }

  /** The name of a value's type, as returned by {@code type}. */
  public static String type(@Nullable Object value) {
    return switch (value) {
      case null -> "nil";
      case Boolean b -> "boolean";
      case Double d -> "number";
      case LuaString s -> "string";
      case LuaTable t -> "table";
      case LuaFunction f -> "function";
      case LightUserdata p -> "userdata";
      default -> "thread";
    };
  }

  /** Whether a value is true in a condition: anything but nil and false. */
  public static boolean isTrue(@Nullable Object value) {
    return value != null && !Boolean.FALSE.equals(value);
  }

  /** Implements {@code rawequal}. The caller must charge for long strings. */
  public static boolean rawEqual(@Nullable Object one, @Nullable Object other) {
    if (one instanceof Double a) {
      return other instanceof Double b && a.doubleValue() == b.doubleValue();
    }
    if (one instanceof LuaString a) {
      return other instanceof LuaString b && a.contentEquals(b);
    }
    return one == other;
  }

  /**
   * Coerces a number or numeric string to a number, as arithmetic and library functions do;
   * otherwise null.
   */
  public static @Nullable Double toNumber(@Nullable Object value) {
    if (value instanceof Double number) {
      return number;
    }
    return value instanceof LuaString text ? CNumberFormat.parse(text.bytes()) : null;
  }

  /** Coerces a string or number to a string; otherwise null. */
  public static @Nullable LuaString toLuaString(@Nullable Object value) {
    if (value instanceof LuaString text) {
      return text;
    }
    return value instanceof Double number ? LuaString.of(CNumberFormat.format(number)) : null;
  }

  /**
   * Implements {@code tostring} without metamethods. Tables, functions and coroutines show their
   * {@linkplain LuaObject#objectId object ID} where Redis shows an address.
   */
  public static LuaString tostring(@Nullable Object value) {
    LuaString text = toLuaString(value);
    if (text != null) {
      return text;
    }
    if (value instanceof LuaObject object) {
      byte[] hex = Ascii.bytes("0x000000000000");
      long address = FIRST_ADDRESS + 32L * object.objectId();
      for (int i = hex.length - 1; i >= 2; i--) {
        hex[i] = (byte) "0123456789abcdef".charAt((int) (address & 15));
        address >>>= 4;
      }
      return LuaString.of(type(value) + ": " + Ascii.text(hex));
    }
    return LuaString.of(
        value instanceof LightUserdata
            ? "userdata: (nil)"
            : value == null ? "nil" : value.toString());
  }

  /** {@code x ^ y} as in C: one to any power is one, even where Java returns NaN. */
  public static double power(double x, double y) {
    return x == 1 || (x == -1 && Double.isInfinite(y)) ? 1 : StrictMath.pow(x, y);
  }

  /** {@code x % y}: the result has the sign of {@code y}. */
  public static double modulo(double x, double y) {
    return x - Math.floor(x / y) * y;
  }

  /**
   * Truncates a number to 64 bits as the CPU does: out-of-range values become {@code
   * Long.MIN_VALUE}.
   */
  public static long toLong(double number) {
    return number >= -0x1p63 && number < 0x1p63 ? (long) number : Long.MIN_VALUE;
  }
}
