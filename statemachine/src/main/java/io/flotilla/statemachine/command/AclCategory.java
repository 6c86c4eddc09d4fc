package io.flotilla.statemachine.command;

import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The command categories used in ACL rules, as in {@code +@read}. Source: Redis's ACL categories.
 */
public enum AclCategory {
  KEYSPACE,
  READ,
  WRITE,
  SET,
  SORTEDSET,
  LIST,
  HASH,
  STRING,
  BITMAP,
  HYPERLOGLOG,
  GEO,
  STREAM,
  PUBSUB,
  ADMIN,
  FAST,
  SLOW,
  BLOCKING,
  DANGEROUS,
  CONNECTION,
  TRANSACTION,
  SCRIPTING,
  JSON(FeatureLevel.JSON),
  BLOOM(FeatureLevel.PROBABILISTIC_TYPES),
  CUCKOO(FeatureLevel.PROBABILISTIC_TYPES),
  CMS(FeatureLevel.PROBABILISTIC_TYPES),
  TOPK(FeatureLevel.PROBABILISTIC_TYPES),
  TDIGEST(FeatureLevel.PROBABILISTIC_TYPES),
  SEARCH(FeatureLevel.SEARCH);

  private final int level;

  AclCategory() {
    this(FeatureLevel.FIRST);
  }

  AclCategory(int level) {
    this.level = level;
  }

  /** Whether {@code ACL CAT} shows it at this feature level. Rules may name it at any level. */
  public boolean isAvailableAt(int featureLevel) {
    return level <= featureLevel || level == FeatureLevel.FIRST;
  }

  /** The name that {@code ACL CAT} and {@code COMMAND INFO} show after the {@code @}. */
  public String redisName() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns the category with this name, ignoring case, or null if there is none. */
  public static @Nullable AclCategory named(String name) {
    return Arrays.stream(values())
        .filter(each -> each.name().equalsIgnoreCase(name))
        .findAny()
        .orElse(null);
  }
}
