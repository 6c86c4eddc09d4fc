package io.flotilla.statemachine.command;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The Redis version that INFO, HELLO and scripts report. Client libraries choose commands by it.
 * Scripts can store it, so it depends only on replicated state: the feature level and a setting.
 */
public record RedisVersion(int major, int minor, int patch) {

  /** The version below {@link FeatureLevel#REDIS_8}. */
  public static final RedisVersion REDIS_7 = new RedisVersion(7, 2, 4);

  /** The version from {@link FeatureLevel#REDIS_8} on. Changing it requires a new feature level. */
  public static final RedisVersion REDIS_8 = new RedisVersion(8, 8, 0);

  private static final Pattern FORMAT =
      Pattern.compile("([1-9][0-9]{0,2})\\.([0-9]{1,3})\\.([0-9]{1,3})");

  /** Each part is one byte of {@link #number}. */
  private static final int MAX_PART = 255;

  /** Parses a version such as {@code 7.4.0}; returns null for anything else. */
  public static @Nullable RedisVersion parse(String text) {
    Matcher parts = FORMAT.matcher(text);
    if (!parts.matches()) {
      return null;
    }
    int major = Integer.parseInt(parts.group(1));
    int minor = Integer.parseInt(parts.group(2));
    int patch = Integer.parseInt(parts.group(3));
    return (major | minor | patch) > MAX_PART ? null : new RedisVersion(major, minor, patch);
  }

  /** Returns the version to report. Below {@link FeatureLevel#REDIS_8}, replicas may be older. */
  public static RedisVersion reported(int featureLevel, @Nullable RedisVersion pinned) {
    if (featureLevel < FeatureLevel.REDIS_8) {
      return REDIS_7;
    }
    return pinned == null ? REDIS_8 : pinned;
  }

  /** The value of {@code redis.REDIS_VERSION_NUM}. */
  public int number() {
    return (major << 16) | (minor << 8) | patch;
  }

  @Override
  public String toString() {
    return major + "." + minor + "." + patch;
  }
}
