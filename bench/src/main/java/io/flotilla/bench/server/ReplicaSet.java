package io.flotilla.bench.server;

import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** A leader and its replicas, which clients use like one standalone Redis. */
public interface ReplicaSet extends AutoCloseable {
  /** Returns the ports that accept writes, the leader's first. */
  List<Integer> ports();

  ProcessHandle leader();

  /** Returns figures, by name, about elections and garbage collection since the previous call. */
  Map<String, Double> newEvents();

  /** Sends a command to the leader and returns its reply, which must not be an error. */
  default String call(String... command) {
    try (RespSocket connection = new RespSocket(ports().getFirst(), Duration.ofMinutes(2))) {
      String reply = connection.call(command);
      if (reply.startsWith("-")) {
        throw new BenchException(command[0] + " failed: " + reply);
      }
      return reply;
    } catch (IOException e) {
      throw new BenchException(command[0] + " failed: " + e, e);
    }
  }

  /** Fails unless there are exactly this many keys. */
  default void checkKeyCount(long expected) {
    String reply = call("DBSIZE");
    if (!reply.equals(":" + expected)) {
      throw new BenchException("expected " + expected + " keys, but DBSIZE returned " + reply);
    }
  }

  @Override
  void close();
}
