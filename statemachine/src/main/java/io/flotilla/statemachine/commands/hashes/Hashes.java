package io.flotilla.statemachine.commands.hashes;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Family;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.HashValue;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The hash commands. */
public final class Hashes {
  /** All of them. */
  public static final Family FAMILY =
      Family.of(
          "hash",
          AclCategory.HASH,
          List.of(
              SetFields.rows(),
              GetFields.rows(),
              WholeHash.rows(),
              FieldCounters.rows(),
              RandomFields.rows(),
              FieldDeadlines.rows()));

  private Hashes() {}

  /** Reserves the work of looking up so many fields. A compact hash is searched from its start. */
  static void reserveLookups(ReadContext context, @Nullable HashValue hash, long count) {
    if (hash != null) {
      long steps =
          hash.isLarge() ? 2L * Meter.ELEMENT_STEPS : hash.size() / 2 + hash.packedBytes() / 1024;
      context.meter().work(count * steps);
    }
  }
}
