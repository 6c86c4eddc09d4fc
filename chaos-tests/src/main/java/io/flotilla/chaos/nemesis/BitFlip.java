package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.nemesis.Fault.Injected;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;

/**
 * Flips one bit in any file of a running or killed node, and then restarts the node.
 *
 * <p>The other nodes must keep serving. The cluster must become healthy without an operator, unless
 * the node exits with the code for untrusted data; it is then replaced.
 */
final class BitFlip {
  /** A running node may delete a file between its selection and the flip. */
  private static final int ATTEMPTS = 10;

  private BitFlip() {}

  static Injected inject(NemesisContext context, Random random) {
    Victim victim = new Victim(context, random);
    Cluster cluster = context.cluster();
    int node = victim.node();
    boolean running = random.nextBoolean();
    context.allowExit(node);
    if (!running) {
      cluster.kill(node);
    }
    FlippedBit bit = flip(cluster.dataOf(node), new Random(random.nextLong()));
    String failure = (running ? "runs" : "starts") + " with a flipped bit in " + bit;
    if (running) {
      LockSupport.parkNanos(Faults.seconds(random, 2, 8).toNanos());
      victim.checkLiveness(failure);
      cluster.kill(node);
    }
    cluster.start(node);
    victim.checkLiveness(failure);
    String outcome = awaitRecovery(context, node, victim.describe(failure));
    bit.release();
    return Injected.instant(victim.describe(failure) + ", and " + outcome);
  }

  private static FlippedBit flip(Path data, Random random) {
    for (int attempt = 1; ; attempt++) {
      try {
        return FlippedBit.inAnyFile(data, random);
      } catch (IOException | UncheckedIOException e) {
        if (attempt == ATTEMPTS) {
          throw new AssertionError("cannot flip a bit in " + data, e);
        }
      }
    }
  }

  private static String awaitRecovery(NemesisContext context, int node, String description) {
    Cluster cluster = context.cluster();
    boolean decided =
        MembershipFaults.pollUntil(
            Cluster.HEALTH_TIMEOUT,
            () ->
                !cluster.isRunning(node)
                    || cluster.tryStatus().filter(cluster::isHealthy).isPresent());
    Optional<Integer> exitCode = cluster.exitCode(node);
    boolean quarantined = context.acceptQuarantines(node);
    if (!decided) {
      context.violation(description + ", and neither recovered nor exited");
    } else if (exitCode.isEmpty()) {
      context.start(node);
      return quarantined ? "rebuilt a replica" : "recovered";
    } else if (exitCode.get() != FileCorruption.CORRUPT_STORAGE) {
      context.violation(description + ", and exited with code " + exitCode.get());
    }
    MembershipFaults.loseDisk(context, node);
    MembershipFaults.replaceAndRestart(context, node);
    context.start(node);
    return "was replaced";
  }
}
