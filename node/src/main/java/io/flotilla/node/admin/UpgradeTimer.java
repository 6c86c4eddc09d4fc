package io.flotilla.node.admin;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Measures how long all nodes have run this version without a finalized upgrade. The time is
 * monotonic, so no wrong clock can shorten the period for a rollback. Thread-safe.
 */
public final class UpgradeTimer {
  /** How long a rollback stays possible without a hold. */
  static final Duration DELAY = Duration.ofDays(1);

  /** How long each node must have run since its last start. */
  static final Duration MIN_UPTIME = Duration.ofHours(1);

  /** Raising a lower level can start eviction and widen ACL categories. */
  static final int FIRST_AUTOMATIC_LEVEL = 6;

  private final LongSupplier nanos;
  private @Nullable Long sinceNanos;
  private boolean held;
  private long version;

  public UpgradeTimer(LongSupplier nanos) {
    this.nanos = nanos;
  }

  /** Whether the cluster will finalize by itself, unless an operator holds it. */
  static boolean isPending(MetadataState state) {
    return state.getFeatureLevel() >= FIRST_AUTOMATIC_LEVEL
        && state.getFeatureLevel() < FeatureLevel.NEWEST
        && state.getNodesList().stream()
            .allMatch(node -> node.getFeatureLevel() == FeatureLevel.NEWEST);
  }

  /** A hold names its level, so it does not apply to the next upgrade. */
  static boolean isHeld(MetadataState state) {
    return state.getFeatureLevel() < FeatureLevel.NEWEST
        && state.getFeatureLevel() >= FIRST_AUTOMATIC_LEVEL
        && ClusterSettings.UPGRADE_HOLD.in(state) == state.getFeatureLevel();
  }

  /** Call with each new state. A rollback of any node, or a hold, starts the period again. */
  public synchronized void observe(MetadataState state) {
    if (state.getVersion() < version) {
      return;
    }
    version = state.getVersion();
    held = isHeld(state);
    if (held || !isPending(state)) {
      sinceNanos = null;
    } else if (sinceNanos == null) {
      sinceNanos = nanos.getAsLong();
    }
  }

  /** Continues another node's measurement, so that restarts do not postpone the finalization. */
  synchronized void adopt(Duration elapsed) {
    if (sinceNanos != null && elapsed.compareTo(elapsed()) > 0) {
      sinceNanos = nanos.getAsLong() - elapsed.toNanos();
    }
  }

  /** Zero unless a finalization is scheduled. */
  public synchronized Duration elapsed() {
    return sinceNanos == null ? Duration.ZERO : Duration.ofNanos(nanos.getAsLong() - sinceNanos);
  }

  /** Empty unless a finalization is scheduled; zero once it is due. */
  public synchronized Optional<Duration> remaining() {
    return Optional.ofNullable(sinceNanos).map(since -> remainingAfter(elapsed()));
  }

  public synchronized boolean isHeld() {
    return held;
  }

  private static Duration remainingAfter(Duration elapsed) {
    return elapsed.compareTo(DELAY) < 0 ? DELAY.minus(elapsed) : Duration.ZERO;
  }

  /** Describes the deadline or the hold for the cluster's status. */
  static List<String> warnings(MetadataState state, Collection<LocalStatusResponse> nodes) {
    if (isHeld(state)) {
      return List.of(
          "the upgrade is held at feature level %d, without the fixes of level %d: run \"flotilla upgrade finalize\""
              .formatted(state.getFeatureLevel(), FeatureLevel.NEWEST));
    }
    if (!isPending(state)) {
      return List.of();
    }
    Duration left = remainingAfter(longestElapsed(current(state, nodes)));
    long minutes = Math.ceilDiv(left.toSeconds(), 60);
    return List.of(
        "the upgrade finalizes itself %s, which ends rollbacks: \"flotilla upgrade hold\" prevents that"
            .formatted(
                left.isZero()
                    ? "once every node has served for an hour"
                    : "in %d h %d min".formatted(minutes / 60, minutes % 60)));
  }

  /** A node that has not applied this state may have missed a rollback. */
  static List<LocalStatusResponse> current(
      MetadataState state, Collection<LocalStatusResponse> nodes) {
    return nodes.stream().filter(each -> each.getUsersVersion() >= state.getVersion()).toList();
  }

  static Duration longestElapsed(Collection<LocalStatusResponse> nodes) {
    return Duration.ofSeconds(
        nodes.stream().mapToLong(LocalStatusResponse::getUpgradedSeconds).max().orElse(0));
  }
}
