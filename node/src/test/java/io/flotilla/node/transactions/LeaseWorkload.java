package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;
import static io.flotilla.node.transactions.Program.command;

import java.util.List;

/**
 * A writer and readers at every node. Reads go where they are most likely to be stale: to the keys
 * of the latest write, and to those of each write that has just been acknowledged.
 */
final class LeaseWorkload {
  /** The kinds of writes. */
  enum Write {
    SET,
    /** Reads and writes of one key that do not wait for each other's replies. */
    PIPELINE,
    TTL,
    /** A script that does not declare the key that it writes. */
    SCRIPT,
    /** A value that is too large for a follower to decode before it applies it. */
    LARGE,
    /** A push that makes a blocked client write another key. */
    BLOCKED_MOVE,
    /** With several shards, this takes locks. */
    TWO_KEYS
  }

  private final ClusterSimulation cluster;
  private final EventQueue events;
  private final List<Write> kinds;
  private final Readers readers;
  private Program latest = command("GET k0");
  private int lastToken;
  private boolean stopped;

  /** Starts the readers. */
  LeaseWorkload(ClusterSimulation cluster, List<Write> kinds) {
    this.cluster = cluster;
    this.events = cluster.events;
    this.kinds = kinds;
    readers =
        new Readers(
            cluster,
            () ->
                events.random.nextBoolean()
                    ? command("GET", key())
                    : events.anyOf(latest.finalReads().toList()));
  }

  void startWriters() {
    cluster.nodes.forEach(node -> scheduleWrite(Readers.connect(cluster, node)));
  }

  void stop() {
    stopped = true;
    readers.stop();
  }

  private void scheduleWrite(SimulatedClient client) {
    events.after(
        events.random.nextLong(millis(8) * cluster.nodes.size()),
        () -> {
          if (!stopped) {
            Invocation write = write(client);
            latest = write.program;
            var unused =
                write.ended.thenRun(() -> {
                  events.after(1, () -> write.program.finalReads().forEach(this::readEverywhere));
                  scheduleWrite(client);
                });
          }
        });
  }

  private void readEverywhere(Program read) {
    if (!stopped) {
      cluster.nodes.forEach(node -> Readers.connect(cluster, node).send(read));
    }
  }

  private Invocation write(SimulatedClient client) {
    String key = key();
    String token = "v" + ++lastToken;
    Program set = command("SET", key, token, "GET");
    return switch (events.anyOf(kinds)) {
      case SET -> client.send(set);
      case PIPELINE -> {
        client.send(command("GET", key));
        events.after(
            events.random.nextLong(cluster.networkNanos), () -> client.send(command("GET", key)));
        yield client.send(set);
      }
      case TTL ->
          client.send(
              command(
                  "SET",
                  key,
                  token,
                  "GET PXAT " + (events.wallMillis() + events.anyOf(List.of(10, 30, 130)))));
      case SCRIPT -> client.send(new Program(Program.Form.CALL, 0, List.of(key()), set.lines()));
      case LARGE -> client.send(command("SET", key, "#" + (270_000 + lastToken)));
      case BLOCKED_MOVE -> {
        events.after(
            millis(3), () -> cluster.send(cluster.anyNode(), command("RPUSH {q}from", token)));
        yield client.send(command("BLMOVE {q}from {q}to LEFT RIGHT 0"));
      }
      case TWO_KEYS ->
          client.send(
              Program.multi(
                  "SET " + key + " " + token + " GET", "SET " + key() + " " + token + " GET"));
    };
  }

  private String key() {
    return events.anyOf(Program.KEYS);
  }
}
