package io.flotilla.bench;

import io.flotilla.bench.load.LatencyLoad.Traffic;
import java.util.ArrayList;
import java.util.List;

/** A load of {@code bin/bench latency}, at the plain port of the leader or of a follower. */
record LatencyRow(Traffic traffic, boolean atFollower) {
  static final LatencyRow LONE_SET = new LatencyRow(new Traffic(100, 0, 1), false);
  static final LatencyRow LONE_GET = new LatencyRow(new Traffic(0, 0, 1), false);

  private static final int MIN_CONNECTIONS = 50;

  /** Well below the servers' default limits of 10,000 clients. */
  private static final int MAX_CONNECTIONS = 4000;

  /** WAITAOF blocks its connection, so a smaller pool would limit Redis's rate. */
  private static final int ROUND_TRIPS_BETWEEN_REQUESTS = 4;

  /** With a short round trip, fsyncs and scheduling determine how long a connection is blocked. */
  private static final int MIN_MILLIS_BETWEEN_REQUESTS = 25;

  /** Returns the lone requests, and then each kind of load at each rate. */
  static List<LatencyRow> all(List<Integer> rates, double roundTripMillis) {
    List<LatencyRow> rows = new ArrayList<>(List.of(LONE_SET, LONE_GET));
    rows.add(new LatencyRow(LONE_GET.traffic, true));
    for (boolean atFollower : List.of(false, true)) {
      for (int writePercent : List.of(100, 0, 50)) {
        for (int rate : rates) {
          int connections = writePercent == 50 ? 1 : poolSize(rate, roundTripMillis);
          rows.add(new LatencyRow(new Traffic(writePercent, rate, connections), atFollower));
        }
      }
    }
    return rows;
  }

  private static int poolSize(int rate, double roundTripMillis) {
    double gapMillis =
        Math.max(MIN_MILLIS_BETWEEN_REQUESTS, roundTripMillis * ROUND_TRIPS_BETWEEN_REQUESTS);
    long needed = Math.round(rate * gapMillis / 1000);
    return Math.clamp(needed, MIN_CONNECTIONS, MAX_CONNECTIONS);
  }

  /**
   * A replica does not forward, and WAITAOF needs other connections' traffic: without it, the
   * master may learn of a replica's fsync only from the acknowledgment that is sent every second.
   */
  boolean appliesToRedis() {
    return !atFollower && (traffic.writePercent() == 0 || traffic.connections() > 1);
  }

  /** Returns the row of lone requests that this one is compared with. */
  LatencyRow lone() {
    return traffic.writePercent() == 0 ? LONE_GET : LONE_SET;
  }

  @Override
  public String toString() {
    String commands =
        switch (traffic.writePercent()) {
          case 100 -> "SET";
          case 0 -> "GET";
          default -> "MIXED";
        };
    String arrivals =
        traffic.perSecond() == 0 ? "lone" : traffic.perSecond() + "/s c=" + traffic.connections();
    return (atFollower ? "follower " : "leader ") + commands + " " + arrivals;
  }
}
