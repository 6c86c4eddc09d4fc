package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.LibraryFunction;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.Nans;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.function.DoubleUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The {@code math} library. Uses {@code StrictMath}, so results are identical on every platform.
 *
 * <p>The PRNG is POSIX {@code lrand48}, as in Redis, so a script that seeds it gets the same
 * numbers as on Redis. Otherwise the numbers come from the invocation's PRNG.
 */
public final class MathLibrary {
  private MathLibrary() {}

  /** Creates the library. */
  public static Library library() {
    return Library.named("math")
        .value("pi", Math.PI)
        .value("huge", Double.POSITIVE_INFINITY)
        .function(
            "abs",
            call ->
                call.push(Nans.signed(Math.abs(call.number(1)), true, call.host().featureLevel())))
        .function("acos", transcendental(StrictMath::acos))
        .function("asin", transcendental(StrictMath::asin))
        .function("atan", transcendental(StrictMath::atan))
        .function("atan2", MathLibrary::atan2)
        .function("ceil", call -> push(call, Math.ceil(call.number(1))))
        .function("cos", transcendental(StrictMath::cos))
        .function("cosh", transcendental(StrictMath::cosh))
        .function("deg", call -> push(call, call.number(1) / (Math.PI / 180)))
        .function("exp", transcendental(StrictMath::exp))
        .function("floor", call -> push(call, Math.floor(call.number(1))))
        .function("fmod", MathLibrary::fmod)
        .function("frexp", MathLibrary::frexp)
        .function("ldexp", MathLibrary::ldexp)
        .function("log", transcendental(StrictMath::log))
        .function("log10", transcendental(StrictMath::log10))
        .function("max", MathLibrary::max)
        .function("min", MathLibrary::min)
        .function("mod", MathLibrary::fmod)
        .function("modf", MathLibrary::modf)
        .function("pow", MathLibrary::pow)
        .function("rad", call -> push(call, call.number(1) * (Math.PI / 180)))
        .function("random", MathLibrary::random)
        .function("randomseed", call -> generator(call).seed((int) call.integer(1)))
        .function("sin", transcendental(StrictMath::sin))
        .function("sinh", transcendental(StrictMath::sinh))
        .function("sqrt", call -> push(call, Math.sqrt(call.number(1))))
        .function("tan", transcendental(StrictMath::tan))
        .function("tanh", transcendental(StrictMath::tanh));
  }

  private static LibraryFunction.Body transcendental(DoubleUnaryOperator function) {
    return call -> {
      call.chargeSteps(Budget.TRANSCENDENTAL_STEPS);
      push(call, function.applyAsDouble(call.number(1)));
    };
  }

  /** A NaN has the sign of the first argument if that is one. */
  private static void push(Call call, double result) {
    call.push(
        Double.isNaN(result)
            ? Nans.result(result, call.checkAny(1) instanceof Double first ? first : 0, 0)
            : result);
  }

  // If both arguments are invalid, Redis reports the second, so it is checked first.

  private static void atan2(Call call) {
    call.chargeSteps(Budget.TRANSCENDENTAL_STEPS);
    double x = call.number(2);
    push(call, StrictMath.atan2(call.number(1), x));
  }

  private static void pow(Call call) {
    call.chargeSteps(Budget.TRANSCENDENTAL_STEPS);
    double exponent = call.number(2);
    push(call, Values.power(call.number(1), exponent));
  }

  private static void fmod(Call call) {
    call.chargeSteps(Budget.TRANSCENDENTAL_STEPS);
    double divisor = call.number(2);
    push(call, call.number(1) % divisor);
  }

  private static void modf(Call call) {
    double number = call.number(1);
    double integral = number < 0 ? Math.ceil(number) : Math.floor(number);
    push(call, integral);
    push(call, Math.copySign(Double.isInfinite(number) ? 0 : number - integral, number));
  }

  private static void frexp(Call call) {
    double number = call.number(1);
    if (number == 0 || Double.isNaN(number) || Double.isInfinite(number)) {
      push(call, number);
      call.push(0);
      return;
    }
    int subnormalScale = Math.abs(number) < Double.MIN_NORMAL ? 54 : 0;
    int exponent = Math.getExponent(Math.scalb(number, subnormalScale)) + 1 - subnormalScale;
    push(call, Math.scalb(Math.scalb(number, subnormalScale), -exponent - subnormalScale));
    call.push(exponent);
  }

  private static void ldexp(Call call) {
    int exponent = (int) call.integer(2);
    push(call, Math.scalb(call.number(1), exponent));
  }

  private static void max(Call call) {
    double max = call.number(1);
    for (int i = 2; i <= call.count(); i++) {
      double number = call.number(i);
      max = number > max ? number : max;
    }
    call.push(max);
  }

  private static void min(Call call) {
    double min = call.number(1);
    for (int i = 2; i <= call.count(); i++) {
      double number = call.number(i);
      min = number < min ? number : min;
    }
    call.push(min);
  }

  private static void random(Call call) {
    double fraction = generator(call).next();
    if (call.count() == 0) {
      call.push(fraction);
      return;
    }
    if (call.count() > 2) {
      throw call.error("wrong number of arguments");
    }
    int from = call.count() == 1 ? 1 : (int) call.integer(1);
    int to = (int) call.integer(call.count());
    if (from > to) {
      throw call.badArgument(call.count(), "interval is empty");
    }
    call.push(Math.floor(fraction * ((double) to - from + 1)) + from);
  }

  private static Rand48 generator(Call call) {
    return call.state(Rand48.class, () -> new Rand48(call.host()));
  }

  /** {@code lrand48}: a 48-bit linear congruential generator that outputs its upper 31 bits. */
  private static final class Rand48 {
    private static final long MULTIPLIER = 0x5deece66dL;
    private static final long MASK = (1L << 48) - 1;

    private long state;

    /**
     * The source until the script sets a seed. With 32-bit seeds, two of about 80,000 calls would
     * draw the same sequence, and so generate the same identifier.
     */
    private @Nullable DeterministicRandom unseeded;

    Rand48(Host host) {
      seed((int) host.random().next());
      unseeded = host.featureLevel() >= FeatureLevel.LONGER_LUA_SEEDS ? host.random() : null;
    }

    void seed(int seed) {
      unseeded = null;
      state = (seed & 0xffffffffL) << 16 | 0x330e;
    }

    /** Returns a value from 0 (inclusive) to 1 (exclusive). */
    double next() {
      state = (unseeded == null ? state * MULTIPLIER + 11 : unseeded.next()) & MASK;
      return (double) ((state >>> 17) % Integer.MAX_VALUE) / Integer.MAX_VALUE;
    }
  }
}
