package io.flotilla.statemachine.command;

import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import org.jspecify.annotations.Nullable;

/** Costs of sorted set operations, in the steps and bytes of a {@link Meter}. */
public final class SortedSetCosts {
  /** Finding a member, a score or a rank in a large set. */
  public static final int LOOKUP_STEPS = 32;

  /** Adding, moving or removing a member costs this many lookups. */
  public static final int LOOKUPS_PER_UPDATE = 4;

  /** Hashing and comparing a member is slower than copying it. */
  public static final int HASHED_BYTES_PER_STEP = 16;

  /** Overhead of a member of a large set, beyond its two copies. */
  private static final int MEMBER_BYTES = 40;

  private SortedSetCosts() {}

  /** The steps for finding a member, a score or a rank. A compact set is searched from its head. */
  public static long lookupSteps(@Nullable SortedSetValue set) {
    return set == null ? 0 : set.isLarge() ? LOOKUP_STEPS : 4 + set.size() / 2;
  }

  /** The steps for adding this many members, with this total size, to a large set. */
  public static long buildSteps(long members, long bytes) {
    return members * LOOKUP_STEPS * LOOKUPS_PER_UPDATE + 2 * bytes / HASHED_BYTES_PER_STEP;
  }

  /** The memory that this many members, with this total size, use in a large set. */
  public static long storedBytes(long members, long bytes) {
    return members * MEMBER_BYTES + bytes * 9 / 4;
  }

  /**
   * Reserves memory for the members in the arguments, and returns the set at the first argument's
   * key in an encoding that fits them. Returns null if it does not exist and may not be created.
   *
   * @param first the index of the first member
   * @param stride the distance from one member to the next
   */
  public static @Nullable SortedSetValue prepareToAdd(
      WriteContext context, Arguments arguments, int first, int stride, boolean creates) {
    byte[] key = arguments.at(1);
    SortedSetValue set = context.modify(key, DataType.SORTED_SET);
    if (set == null && !creates) {
      return null;
    }
    int members = 0;
    long bytes = 0;
    for (int i = first; i < arguments.count(); i += stride) {
      members++;
      bytes += arguments.at(i).length;
    }
    context.meter().store(creates ? storedBytes(members, bytes) : 0);
    if (set == null) {
      set =
          SortedSetValue.sizedFor(
              context.hash(), members, arguments.at(first).length, context.limits());
    } else if (!set.isLarge()) {
      set.prepareAdd(members, context.limits());
      if (set.isLarge()) {
        context.reencoded(key, set); // even if no member ends up changing
      }
    }
    long lookupSteps = lookupSteps(set) + (set.isLarge() ? 0 : members / 4);
    context
        .meter()
        .worked(members * lookupSteps * LOOKUPS_PER_UPDATE + 3 * bytes / HASHED_BYTES_PER_STEP);
    return set;
  }
}
