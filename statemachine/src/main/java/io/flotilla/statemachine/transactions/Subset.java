package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Copies selected members of a set or sorted set, at a cost that does not depend on its size. */
final class Subset {
  /** The steps for finding a member and adding it to the copy. */
  private static final int MEMBER_STEPS = 6 * Meter.ELEMENT_STEPS;

  private final Meter meter;
  private final Value whole;
  private final Value part;

  private Subset(Meter meter, Value whole, Value part) {
    this.meter = meter;
    this.whole = whole;
    this.part = part;
  }

  /**
   * Returns those of the members that the value has, and others of its own until there are {@code
   * minSize}. Returns null if there are none, or if the value has another type.
   */
  static @Nullable Value of(
      ReadContext context, @Nullable Value whole, ByteSource members, long minSize) {
    if (whole == null || !(whole instanceof SetValue || whole instanceof SortedSetValue)) {
      return null;
    }
    Value part =
        whole instanceof SetValue
            ? SetValue.empty(context.hash(), SetValue.Form.LARGE)
            : SortedSetValue.empty(context.hash(), true);
    Subset subset = new Subset(context.meter(), whole, part);
    while (members.remaining() > 0) {
      subset.add(members.block());
    }
    subset.fill(Math.min(minSize, whole.weight()));
    return part.isEmpty() ? null : part;
  }

  private void fill(long size) {
    if (part.weight() >= size) {
      return;
    }
    Consumer<byte[]> visitor =
        member -> {
          if (part.weight() < size) {
            add(member);
          }
        };
    if (whole instanceof SetValue set) {
      set.forEach(0, size, visitor);
    } else {
      ((SortedSetValue) whole)
          .visitRange(0, size, false, (member, score) -> visitor.accept(member));
    }
  }

  private void add(byte[] member) {
    meter.work(MEMBER_STEPS + (long) member.length / Long.BYTES);
    long before = part.footprint();
    if (whole instanceof SortedSetValue set) {
      double score = set.score(member);
      if (!Double.isNaN(score)) {
        ((SortedSetValue) part).putExactly(member, score);
      }
    } else if (((SetValue) whole).contains(member)) {
      ((SetValue) part).restore(member);
    }
    meter.scratch(part.footprint() - before);
  }
}
