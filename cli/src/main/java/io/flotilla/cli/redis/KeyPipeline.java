package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.HostPort;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Runs the same commands for many keys, each at its current owner, following MOVED and ASK. */
final class KeyPipeline {
  /** More redirections mean that the nodes disagree, and the caller should try again later. */
  private static final int MAX_REDIRECTIONS = 5;

  private static final List<ByteString> ASKING = RedisConnection.arguments("ASKING");

  private record Route(HostPort server, boolean asking) {}

  private final RedisSource source;
  private final Function<ByteString, List<List<ByteString>>> commands;
  private final List<Map.Entry<ByteString, List<RedisReply>>> results = new ArrayList<>();
  private int remainingBytes;

  /**
   * Creates a pipeline for one run.
   *
   * @param maxBytes the limit on the total size of the strings; further ones are skipped
   * @param commands returns the commands for a key
   */
  KeyPipeline(
      RedisSource source, int maxBytes, Function<ByteString, List<List<ByteString>>> commands) {
    this.source = source;
    this.remainingBytes = maxBytes;
    this.commands = commands;
  }

  /** Returns the replies for each key. None is an error. */
  List<Map.Entry<ByteString, List<RedisReply>>> run(int database, List<ByteString> keys)
      throws IOException {
    Map<Route, List<ByteString>> routes = new LinkedHashMap<>();
    if (source.isCluster()) {
      for (ByteString key : keys) {
        routes
            .computeIfAbsent(new Route(source.owner(key), false), r -> new ArrayList<>())
            .add(key);
      }
    } else if (!keys.isEmpty()) {
      routes.put(new Route(source.owner(keys.getFirst()), false), keys);
    }
    for (int redirections = 0; !routes.isEmpty(); redirections++) {
      if (redirections > MAX_REDIRECTIONS) {
        throw new IOException("the source's nodes disagree about the owner of a slot");
      }
      Map<Route, List<ByteString>> redirected = new LinkedHashMap<>();
      for (Map.Entry<Route, List<ByteString>> each : routes.entrySet()) {
        Route route = each.getKey();
        RedisConnection connection = source.connection(route.server());
        connection.select(database);
        send(connection, route, each.getValue());
        for (ByteString key : each.getValue()) {
          Route next = receive(connection, route, key);
          if (next != null) {
            redirected.computeIfAbsent(next, r -> new ArrayList<>()).add(key);
          }
        }
      }
      routes = redirected;
    }
    return results;
  }

  private void send(RedisConnection connection, Route route, List<ByteString> keys)
      throws IOException {
    for (ByteString key : keys) {
      for (List<ByteString> command : commands.apply(key)) {
        if (route.asking()) {
          connection.send(ASKING);
        }
        connection.send(command);
      }
    }
    connection.flush();
  }

  /** Stores a key's replies and returns null, or returns the route that a redirection names. */
  private @Nullable Route receive(RedisConnection connection, Route route, ByteString key)
      throws IOException {
    List<RedisReply> replies = new ArrayList<>(2);
    Route next = null;
    for (List<ByteString> command : commands.apply(key)) {
      if (route.asking()) {
        connection.awaitSuccess("ASKING");
      }
      // Only the first command can have a large reply.
      RedisReply reply =
          connection
              .reader()
              .reply(replies.isEmpty() ? remainingBytes : RedisConnection.MAX_STRING_BYTES);
      remainingBytes = Math.max(0, remainingBytes - reply.bytes().size());
      replies.add(reply);
      if (reply.isError()) {
        boolean ask = reply.text().startsWith("ASK ");
        if (ask || reply.text().startsWith("MOVED ")) {
          next = new Route(source.redirection(reply.text(), route.server()), ask);
        } else {
          connection.check(reply, command.getFirst().toStringUtf8());
        }
      }
    }
    if (next == null) {
      results.add(Map.entry(key, replies));
    }
    return next;
  }
}
