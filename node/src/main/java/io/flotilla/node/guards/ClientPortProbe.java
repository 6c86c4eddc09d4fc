package io.flotilla.node.guards;

import io.flotilla.statemachine.ids.NodeId;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * Finds the nodes whose client port, or whose plain port, has become unreachable (decision 0032).
 *
 * <p>A firewall may keep nodes from these ports on purpose. A failure therefore counts only if this
 * node has reached the address before, and reaches another node's in the same round. Not
 * thread-safe.
 */
public final class ClientPortProbe {
  private static final int PERIOD_TICKS = 25;
  private static final int RETRY_TICKS = 5;
  private static final int MIN_FAILURES = 3;

  /** An address that has never been reached is tried less and less often, down to once an hour. */
  private static final int MAX_BACKOFF_ROUNDS = 720;

  private static final int BACKOFF_FACTOR = 4;

  /** The result of one connection attempt. */
  public enum Outcome {
    REACHED,
    FAILED,
    /** Something accepted the connection, but did not respond as the node does. */
    UNRECOGNIZED,
    /** No attempt was made, for example because the node has closed the port. */
    SKIPPED
  }

  private record Target(NodeId node, InetSocketAddress address) {}

  private static final class History {
    boolean everReached;
    long failures;
    int backoffRounds = 1;
    long nextRound;
  }

  private final BiFunction<NodeId, InetSocketAddress, CompletableFuture<Outcome>> connect;
  private final Map<Target, History> histories = new HashMap<>();
  private final Map<Target, CompletableFuture<Outcome>> attempts = new HashMap<>();
  private int waitTicks = RETRY_TICKS;
  private long round;

  /**
   * @param connect does not block, and completes within seconds
   */
  public ClientPortProbe(
      BiFunction<NodeId, InetSocketAddress, CompletableFuture<Outcome>> connect) {
    this.connect = connect;
  }

  /** Tries the addresses of one port in order, until an attempt does not fail. */
  public static CompletableFuture<Outcome> tryEach(
      List<InetSocketAddress> addresses,
      Function<InetSocketAddress, CompletableFuture<Outcome>> attempt) {
    CompletableFuture<Outcome> result = CompletableFuture.completedFuture(Outcome.FAILED);
    for (InetSocketAddress address : addresses) {
      result =
          result.thenCompose(last ->
              last == Outcome.FAILED
                  ? attempt.apply(address)
                  : CompletableFuture.completedFuture(last));
    }
    return result;
  }

  /** Returns those of these nodes that are unreachable. Call every {@link FaultDetector#PERIOD}. */
  public List<NodeId> tick(Map<NodeId, InetSocketAddress> addresses) {
    histories.keySet().removeIf(target -> !target.address.equals(addresses.get(target.node)));
    if (attempts.isEmpty()) {
      if (--waitTicks == 0) {
        startRound(addresses);
      }
    } else if (attempts.values().stream().allMatch(CompletableFuture::isDone)) {
      finishRound();
    }
    return histories.entrySet().stream()
        .filter(each -> each.getValue().failures >= MIN_FAILURES)
        .map(each -> each.getKey().node)
        .toList();
  }

  private void startRound(Map<NodeId, InetSocketAddress> addresses) {
    round++;
    waitTicks = PERIOD_TICKS;
    addresses.forEach((node, address) -> {
      Target target = new Target(node, address);
      if (histories.computeIfAbsent(target, any -> new History()).nextRound <= round) {
        attempts.put(
            target, connect.apply(node, address).exceptionally(failure -> Outcome.SKIPPED));
      }
    });
  }

  private void finishRound() {
    boolean anyReached =
        attempts.values().stream().anyMatch(each -> each.join() == Outcome.REACHED);
    attempts.forEach((target, attempt) -> {
      History history = histories.get(target);
      if (history != null && attempt.join() != Outcome.SKIPPED) {
        record(history, attempt.join(), anyReached);
      }
    });
    attempts.clear();
  }

  private void record(History history, Outcome outcome, boolean anyReached) {
    history.everReached |= outcome == Outcome.REACHED;
    if (!history.everReached) {
      history.nextRound = round + history.backoffRounds;
      history.backoffRounds = Math.min(MAX_BACKOFF_ROUNDS, BACKOFF_FACTOR * history.backoffRounds);
    } else if (outcome == Outcome.FAILED && anyReached) {
      history.failures++;
      waitTicks = RETRY_TICKS;
    } else {
      history.failures = 0;
    }
  }
}
