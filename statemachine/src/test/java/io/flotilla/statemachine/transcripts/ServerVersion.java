package io.flotilla.statemachine.transcripts;

import io.flotilla.statemachine.command.FeatureLevel;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The product and version of an oracle.
 *
 * @param redis the Redis version, such as 8.8.0; Valkey reports 7.2.4
 * @param valkey the Valkey version, or "" for Redis
 */
public record ServerVersion(String redis, String valkey) {
  /** The version whose replies the newest feature level follows. */
  public static final ServerVersion TARGET = new ServerVersion("8.8.0", "");

  private static final String VALKEY = "valkey";
  private static final Pattern NUMBER = Pattern.compile("[0-9]+(\\.[0-9]+)*");

  /** Reads the version from the reply to INFO. */
  static ServerVersion ofInfo(String info) {
    return new ServerVersion(field(info, "redis_version"), field(info, "valkey_version"));
  }

  private static String field(String info, String name) {
    Matcher matcher = Pattern.compile(name + ":([0-9.]+)").matcher(info);
    return matcher.find() ? matcher.group(1) : "";
  }

  /** Whether the text is a requirement: a Redis version such as 8.8, or {@code valkey}. */
  public static boolean isRequirement(String text) {
    return text.equals(VALKEY) || isVersion(text);
  }

  /** Whether the text is a version such as 8.8. */
  static boolean isVersion(String text) {
    return NUMBER.matcher(text).matches();
  }

  /** Whether this server meets a {@linkplain #isRequirement requirement}. */
  public boolean meets(String requirement) {
    return requirement.equals(VALKEY) ? isValkey() : !isBefore(requirement);
  }

  /** Whether the Redis version is older than this one, such as 7.2. */
  public boolean isBefore(String version) {
    return Arrays.compare(numbers(redis), numbers(version)) < 0;
  }

  private static int[] numbers(String version) {
    return Arrays.stream(version.split("\\.", -1)).mapToInt(Integer::parseInt).toArray();
  }

  /** Whether the product is Valkey. */
  public boolean isValkey() {
    return !valkey.isEmpty();
  }

  /**
   * The feature level that the fuzzers compare with this server. Redis 7 is the oracle for the
   * levels that follow Redis 7.2, which a cluster runs until its upgrade is finalized.
   */
  public int featureLevel() {
    return isValkey() || !isBefore("8") ? FeatureLevel.NEWEST : FeatureLevel.REDIS_8 - 1;
  }

  @Override
  public String toString() {
    return isValkey() ? "Valkey " + valkey : "Redis " + redis;
  }
}
