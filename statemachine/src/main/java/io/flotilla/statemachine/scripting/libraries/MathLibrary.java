package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.LibraryFunction;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.function.DoubleUnaryOperator;

/**
 * {@code math}. All of it is {@code StrictMath}: the same digits on each machine.
 *
 * <p>Chance is that of POSIX's {@code lrand48}, which Redis uses too, so a script that seeds it
 * gets the numbers that it gets from Redis. One that does not begins with chance of its call.
 */
public final class MathLibrary {
  private MathLibrary() {}

  /** The library. */
  public static Library library() {
    return Library.named("math")
        .value("pi", Math.PI)
        .value("huge", Double.POSITIVE_INFINITY)
        .function("abs", call -> call.give(Math.abs(call.number(1))))
        .function("acos", bySeries(StrictMath::acos))
        .function("asin", bySeries(StrictMath::asin))
        .function("atan", bySeries(StrictMath::atan))
        .function("atan2", MathLibrary::atan2)
        .function("ceil", call -> call.give(Math.ceil(call.number(1))))
        .function("cos", bySeries(StrictMath::cos))
        .function("cosh", bySeries(StrictMath::cosh))
        .function("deg", call -> call.give(call.number(1) / (Math.PI / 180)))
        .function("exp", bySeries(StrictMath::exp))
        .function("floor", call -> call.give(Math.floor(call.number(1))))
        .function("fmod", MathLibrary::fmod)
        .function("frexp", MathLibrary::frexp)
        .function("ldexp", MathLibrary::ldexp)
        .function("log", bySeries(StrictMath::log))
        .function("log10", bySeries(StrictMath::log10))
        .function("max", MathLibrary::max)
        .function("min", MathLibrary::min)
        .function("mod", MathLibrary::fmod)
        .function("modf", MathLibrary::modf)
        .function("pow", MathLibrary::pow)
        .function("rad", call -> call.give(call.number(1) * (Math.PI / 180)))
        .function("random", MathLibrary::random)
        .function("randomseed", call -> chance(call).seed((int) call.integer(1)))
        .function("sin", bySeries(StrictMath::sin))
        .function("sinh", bySeries(StrictMath::sinh))
        .function("sqrt", call -> call.give(Math.sqrt(call.number(1))))
        .function("tan", bySeries(StrictMath::tan))
        .function("tanh", bySeries(StrictMath::tanh));
  }

  private static LibraryFunction.Body bySeries(DoubleUnaryOperator function) {
    return call -> {
      call.steps(Budget.SERIES_STEPS);
      call.give(function.applyAsDouble(call.number(1)));
    };
  }

  // Where both arguments are wrong, Redis blames the second: so it is looked at first.

  private static void atan2(Call call) {
    call.steps(Budget.SERIES_STEPS);
    double x = call.number(2);
    call.give(StrictMath.atan2(call.number(1), x));
  }

  private static void pow(Call call) {
    call.steps(Budget.SERIES_STEPS);
    double exponent = call.number(2);
    call.give(Values.power(call.number(1), exponent));
  }

  private static void fmod(Call call) {
    call.steps(Budget.SERIES_STEPS);
    double divisor = call.number(2);
    call.give(call.number(1) % divisor);
  }

  private static void modf(Call call) {
    double number = call.number(1);
    double whole = number < 0 ? Math.ceil(number) : Math.floor(number);
    call.give(whole);
    call.give(Math.copySign(Double.isInfinite(number) ? 0 : number - whole, number));
  }

  private static void frexp(Call call) {
    double number = call.number(1);
    if (number == 0 || Double.isNaN(number) || Double.isInfinite(number)) {
      call.give(number);
      call.give(0);
      return;
    }
    int lift = Math.abs(number) < Double.MIN_NORMAL ? 54 : 0;
    int exponent = Math.getExponent(Math.scalb(number, lift)) + 1 - lift;
    call.give(Math.scalb(Math.scalb(number, lift), -exponent - lift));
    call.give(exponent);
  }

  private static void ldexp(Call call) {
    int exponent = (int) call.integer(2);
    call.give(Math.scalb(call.number(1), exponent));
  }

  private static void max(Call call) {
    double most = call.number(1);
    for (int i = 2; i <= call.count(); i++) {
      double number = call.number(i);
      most = number > most ? number : most;
    }
    call.give(most);
  }

  private static void min(Call call) {
    double least = call.number(1);
    for (int i = 2; i <= call.count(); i++) {
      double number = call.number(i);
      least = number < least ? number : least;
    }
    call.give(least);
  }

  private static void random(Call call) {
    double fraction = chance(call).next();
    if (call.count() == 0) {
      call.give(fraction);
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
    call.give(Math.floor(fraction * ((double) to - from + 1)) + from);
  }

  private static Chance chance(Call call) {
    return call.state(Chance.class, () -> new Chance((int) call.host().dice().next()));
  }

  /** {@code lrand48}: a linear congruence of 48 bits, of which it tells the upper 31. */
  private static final class Chance {
    private static final long MULTIPLIER = 0x5deece66dL;
    private static final long MASK = (1L << 48) - 1;

    private long bits;

    Chance(int seed) {
      seed(seed);
    }

    void seed(int seed) {
      bits = (seed & 0xffffffffL) << 16 | 0x330e;
    }

    /** From 0 to 1, without 1. */
    double next() {
      bits = (bits * MULTIPLIER + 11) & MASK;
      return (double) ((bits >>> 17) % Integer.MAX_VALUE) / Integer.MAX_VALUE;
    }
  }
}
