package io.flotilla.node.admin;

import io.flotilla.node.timing.MajorityClock;
import io.flotilla.proto.admin.ShardStatus;
import java.util.List;

/** Describes the shards whose leaders report a wrong or unknown time, one sentence each. */
final class ClockProblems {
  private ClockProblems() {}

  /** Describes a shard that serves nothing, because its leader does not know the time. */
  static Problem unknown(ShardStatus shard) {
    return new Problem(
        Remedies.TIME_UNKNOWN,
        "shard "
            + shard.getNumber()
            + " waits for the nodes' clocks to agree: "
            + shard.getSlotCount()
            + " slots are not served");
  }

  /** Returns the shards whose clocks are far from the cluster's time. */
  static List<Problem> skewed(List<ShardStatus> shards) {
    return shards.stream()
        .filter(shard -> MajorityClock.isAlarming(shard.getClockAheadMillis()))
        .map(shard ->
            new Problem(
                Remedies.SHARD_CLOCK,
                "the clock of shard "
                    + shard.getNumber()
                    + " is "
                    + MajorityClock.describe(shard.getClockAheadMillis())
                    + ", so absolute expiration times take effect too "
                    + (shard.getClockAheadMillis() > 0 ? "early" : "late")))
        .toList();
  }
}
