package io.flotilla.node.training;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * A load in which each client sends one request again as soon as it has all of its replies.
 *
 * @param reconnects whether each request uses a new connection
 * @param commands the request, in the notation of {@link RequestTemplate}
 */
public record RepeatedRequest(int clients, boolean reconnects, List<List<String>> commands) {
  /**
   * The outcome of a run.
   *
   * @param requests the completed requests, including those with an error reply
   * @param lastError empty if there were no errors
   */
  public record Result(long requests, long nanos, long errors, String lastError) {
    public double perSecond() {
      return requests * 1e9 / nanos;
    }
  }

  /** Parses commands that are separated by semicolons, with spaces between their arguments. */
  public static RepeatedRequest of(int clients, String commands) {
    return new RepeatedRequest(
        clients,
        false,
        Stream.of(commands.split(";", -1))
            .map(each -> List.of(each.strip().split(" ", -1)))
            .toList());
  }

  RepeatedRequest withAtMostClients(int limit) {
    return new RepeatedRequest(Math.min(clients, limit), reconnects, commands);
  }

  RepeatedRequest reconnecting() {
    return new RepeatedRequest(clients, true, commands);
  }

  /** Runs the load at a port of this host. Each client sends at least one request. */
  public Result run(int port, Duration duration) throws IOException {
    try (ClosedLoopClients running = new ClosedLoopClients(this, port)) {
      return running.run(duration);
    }
  }
}
