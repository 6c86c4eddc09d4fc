package io.flotilla.statemachine.fuzz;

import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/**
 * Configuration shared by all steps of a test case.
 *
 * @param protocol 2 or 3
 * @param comparesEvents whether keyspace notifications are also compared
 * @param limits settings applied to both sides, by name; small limits trigger encoding conversions
 *     sooner
 */
record CaseConfig(int protocol, boolean comparesEvents, Map<String, String> limits) {
  private static final Map<String, String> SMALL_LIMITS =
      new TreeMap<>(
          Map.of(
              "hash-max-listpack-entries",
              "6",
              "hash-max-listpack-value",
              "12",
              "list-max-listpack-size",
              "4",
              "set-max-intset-entries",
              "5",
              "zset-max-listpack-entries",
              "5",
              "zset-max-listpack-value",
              "10",
              "stream-node-max-entries",
              "4",
              "hll-sparse-max-bytes",
              "300"));

  /** Redis's defaults, which both sides use unless the test case overrides them. */
  static final Map<String, String> DEFAULTS =
      new TreeMap<>(
          Map.of(
              "hash-max-listpack-entries",
              "512",
              "hash-max-listpack-value",
              "64",
              "list-max-listpack-size",
              "-2",
              "set-max-intset-entries",
              "512",
              "zset-max-listpack-entries",
              "128",
              "zset-max-listpack-value",
              "64",
              "stream-node-max-entries",
              "100",
              "hll-sparse-max-bytes",
              "3000"));

  static CaseConfig random(Random random) {
    return new CaseConfig(
        random.nextInt(4) == 0 ? 2 : 3,
        random.nextInt(5) == 0,
        random.nextInt(3) == 0 ? SMALL_LIMITS : DEFAULTS);
  }

  @Override
  public String toString() {
    return "RESP"
        + protocol
        + (comparesEvents ? ", with keyspace notifications" : "")
        + (limits.equals(SMALL_LIMITS) ? ", with small encoding limits " + limits : "");
  }
}
