package io.flotilla.bench.search;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespFrame;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.util.List;

/** A command that may fail for a while, but must never return another count than the expected. */
record Probe(List<String> command, long expected) {
  /** Counts the documents of an index. */
  static Probe complete(String index, int documents) {
    return new Probe(List.of("FT.SEARCH", index, "*", "LIMIT", "0", "0"), documents);
  }

  /** Repeats the command until it succeeds. */
  void await(int port) {
    Workspace.await(command.getFirst() + " succeeds", ClusterIndex.TIMEOUT, () -> succeeds(port));
  }

  private boolean succeeds(int port) {
    RespFrame reply;
    try (RespSocket socket = new RespSocket(port, ClusterIndex.TIMEOUT)) {
      socket.write(command.toArray(String[]::new));
      socket.flush();
      reply = socket.readFrame();
    } catch (IOException notListening) {
      return false;
    }
    if (reply.type() == '-') {
      return false;
    }
    String count = (reply.elements().isEmpty() ? reply : reply.elements().getFirst()).header();
    if (!count.equals(Long.toString(expected))) {
      throw new BenchException(
          command.getFirst() + " returned " + count + " instead of " + expected);
    }
    return true;
  }
}
