package io.flotilla.cli.follow;

import io.flotilla.cli.client.HostPort;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The choices of one run of {@code flotilla leave}; {@code LeaveCommand} describes them. */
public record LeaveOptions(
    Link link,
    boolean replace,
    Set<String> accepted,
    Duration maxPause,
    Confirmation confirmation) {
  /** The findings of a {@link TargetCheck} that the operator may override. */
  public static final List<String> ACCEPTABLE =
      List.of(
          "hash-field-ttl",
          "redis-8.8-streams",
          "ReJSON",
          "bf",
          "maxmemory",
          "min-replicas",
          "unchecked",
          "writable-cluster");

  /** How the target connects to the cluster. An empty or false value keeps its setting. */
  public record Link(@Nullable HostPort address, String user, String password, boolean tls) {
    @Override
    public String toString() {
      return String.valueOf(address);
    }
  }
}
