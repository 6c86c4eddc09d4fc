package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.NodeNetwork.Direction;
import io.flotilla.chaos.cluster.NodeNetwork.Flow;
import io.flotilla.chaos.cluster.NodeNetwork.Port;
import io.flotilla.chaos.nemesis.Fault.Injected;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;

/** Partitions that block only one direction or one port of a node. */
final class PartialPartitions {
  /** The time for which the probes of an admin port must fail before it counts as blocked. */
  private static final Duration ADMIN_PROBE_WINDOW = Duration.ofSeconds(15);

  private PartialPartitions() {}

  /** The part of a node's traffic that is blocked. */
  private enum Blocked {
    SENDING("cannot send"),
    RECEIVING("cannot receive"),
    ACCEPTING("cannot be connected to"),
    CONNECTING("cannot connect"),
    EVERYTHING("is isolated");

    private final String description;

    Blocked(String description) {
      this.description = description;
    }

    boolean includes(int node, Flow flow) {
      return switch (this) {
        case SENDING -> flow.direction().from() == node;
        case RECEIVING -> flow.direction().to() == node;
        case ACCEPTING -> flow.listener() == node;
        case CONNECTING -> flow.listener() != node;
        case EVERYTHING -> true;
      };
    }
  }

  static Injected oneWay(NemesisContext context, Random random) {
    Blocked blocked = random.nextBoolean() ? Blocked.SENDING : Blocked.RECEIVING;
    return inject(context, random, List.of(Port.values()), blocked, blocked.description);
  }

  static Injected onePort(NemesisContext context, Random random) {
    Port port = any(Port.values(), random);
    Blocked blocked = any(Blocked.values(), random);
    String failure =
        blocked.description + " on the " + port.name().toLowerCase(Locale.ROOT) + " port";
    return inject(context, random, List.of(port), blocked, failure);
  }

  private static <T> T any(T[] values, Random random) {
    return values[random.nextInt(values.length)];
  }

  private static Injected inject(
      NemesisContext context, Random random, List<Port> ports, Blocked blocked, String failure) {
    Victim victim = new Victim(context, random);
    List<Flow> flows = new ArrayList<>();
    for (Direction each : Direction.around(List.of(victim.node()), context.cluster().nodes())) {
      for (Port port : ports) {
        flows.add(new Flow(each.from(), port, each));
        flows.add(new Flow(each.to(), port, each));
      }
    }
    flows.removeIf(flow -> !blocked.includes(victim.node(), flow));
    context.cluster().network().block(flows);
    if (ports.equals(List.of(Port.ADMIN))) {
      LockSupport.parkNanos(ADMIN_PROBE_WINDOW.toNanos());
    }
    victim.checkLiveness(failure);
    return new Injected(
        victim.describe(failure),
        Faults.seconds(random, 2, 8),
        () -> {
          // Leadership must not have returned to the victim.
          victim.checkLiveness("still " + failure);
          context.cluster().network().heal();
        });
  }
}
