package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Clients that send random requests for a few keys. Each seed uses a random subset of the kinds.
 */
final class MixedWorkload {
  private static final long MAX_FAULT_DELAY_NANOS = millis(10);

  private enum Kind {
    COMMAND,
    PIPELINE,
    MULTI,
    SCRIPT,
    UNDECLARED_KEYS,
    WATCH,
    TTL,
    TIME,
    QUEUE,
    FLUSH
  }

  private final ClusterSimulation cluster;
  private final EventQueue events;
  private final RandomGenerator random;
  private final List<Kind> kinds = new ArrayList<>(List.of(Kind.COMMAND));
  private final List<String> keys = new ArrayList<>(Program.KEYS);
  private final long maxPauseNanos;
  private final int requests;
  private final boolean hasFaults;
  private int lastToken;

  MixedWorkload(ClusterSimulation cluster, int requests, boolean hasFaults) {
    this.cluster = cluster;
    this.events = cluster.events;
    this.random = cluster.random;
    this.requests = requests;
    this.hasFaults = hasFaults;
    Stream.of(Kind.values()).filter(kind -> random.nextInt(3) > 0).forEach(kinds::add);
    keys.addAll(Collections.nCopies(6 * random.nextInt(3), events.anyOf(keys))); // a hot key
    maxPauseNanos = millis(1) << random.nextInt(7);
  }

  void run() {
    run(() -> {});
  }

  /** Runs the task once all requests are sent, and then waits for their outcomes. */
  void run(Runnable whenSent) {
    for (int i = random.nextInt(3, 10); i > 0; i--) {
      act(cluster.newClient(cluster.anyNode()));
    }
    while (cluster.history.size() < requests) {
      int sent = cluster.history.size();
      cluster.runUntil("clients make progress", () -> cluster.history.size() > sent);
    }
    whenSent.run();
    cluster.awaitOutcomes();
    events.runFor(MAX_FAULT_DELAY_NANOS);
  }

  private void act(SimulatedClient client) {
    if (cluster.history.size() >= requests) {
      return;
    }
    if (hasFaults && random.nextInt(10) == 0) {
      events.after(random.nextLong(MAX_FAULT_DELAY_NANOS), cluster::injectFault);
    }
    Kind kind = events.anyOf(kinds);
    if (kind == Kind.WATCH) {
      watch(client);
      return;
    }
    if (kind == Kind.PIPELINE) {
      for (int i = random.nextInt(1, 8); i > 0; i--) {
        client.send(program(random.nextInt(4) > 0 ? Kind.COMMAND : events.anyOf(kinds)));
      }
    }
    Program last =
        kind == Kind.QUEUE && random.nextBoolean()
            ? Program.command("BLPOP", queue(0), queue(2), "0")
            : program(kind);
    after(client.send(last), () -> act(client));
  }

  private void after(Invocation request, Runnable next) {
    var unused = request.ended.thenRun(() -> events.after(random.nextLong(maxPauseNanos), next));
  }

  private void watch(SimulatedClient client) {
    String key = key();
    Invocation watch = client.send(Program.command("WATCH", key));
    after(
        watch,
        () -> {
          if (cluster.history.size() < requests) {
            List<String> watched = watch.hasRun() ? List.of(key) : List.of();
            after(
                client.send(new Program(Program.Form.MULTI, 0, watched, lines())),
                () -> act(client));
          }
        });
  }

  private Program program(Kind kind) {
    return switch (kind) {
      case COMMAND, PIPELINE, WATCH -> Program.command(line());
      case MULTI -> new Program(Program.Form.MULTI, 0, List.of(), lines());
      case SCRIPT -> Program.script(lines().toArray(String[]::new));
      case UNDECLARED_KEYS -> {
        List<String> lines = lines();
        lines.addAll(
            random.nextBoolean() ? List.of() : List.of("STRLEN " + key(), "APPEND @ " + token()));
        yield withUndeclaredKeys(lines);
      }
      case TTL -> {
        String ttl = " GET PXAT " + (events.wallMillis() + random.nextInt(10, 150));
        yield atomic("SET " + key() + " " + token() + ttl, "SET " + key() + " " + token() + ttl);
      }
      case TIME -> {
        String string = cluster.keyOn(random.nextInt(3), KeyspaceModel.TIMED_PREFIX);
        String stream = cluster.keyOn(random.nextInt(3), KeyspaceModel.TIMED_PREFIX + "-stream");
        yield atomic(
            "TIME",
            "SET " + string + " v PX 20",
            line(),
            "PEXPIRETIME " + string,
            "XADD " + stream + " * f v");
      }
      case QUEUE -> Program.command("RPUSH", queue(2 * random.nextInt(2)), token());
      case FLUSH ->
          Program.command(random.nextInt(5) == 0 ? "FLUSHDB" : line())
              .inDatabase(random.nextInt(2));
    };
  }

  private Program atomic(String... lines) {
    return switch (random.nextInt(kinds.contains(Kind.UNDECLARED_KEYS) ? 3 : 2)) {
      case 0 -> Program.multi(lines);
      case 1 -> Program.script(lines);
      default -> withUndeclaredKeys(List.of(lines));
    };
  }

  private Program withUndeclaredKeys(List<String> lines) {
    return new Program(
        random.nextBoolean() ? Program.Form.CALL : Program.Form.PCALL,
        0,
        Stream.generate(this::key).limit(random.nextInt(3)).toList(),
        lines);
  }

  private List<String> lines() {
    return new ArrayList<>(Stream.generate(this::line).limit(random.nextInt(1, 5)).toList());
  }

  private String line() {
    String key = key();
    String other = events.anyOf(keys.stream().filter(each -> !each.equals(key)).toList());
    return switch (random.nextInt(16)) {
      case 0, 1 -> "GET " + key;
      case 2, 3, 4 -> "MGET " + key + " " + other + " " + key();
      case 5 -> "MSET " + key + " " + token() + " " + other + " " + token();
      case 6 -> "DEL " + key + " " + other;
      case 7 -> "RENAME " + key + " " + other;
      case 8 -> "PEXPIRETIME " + key;
      case 9 -> "INCRBY " + key + " x";
      case 10, 11 -> "SET " + key + " " + token() + " GET";
      default -> "APPEND " + key + " " + token();
    };
  }

  private String key() {
    return events.anyOf(keys);
  }

  private String queue(int shard) {
    return cluster.keyOn(shard, "queue");
  }

  private String token() {
    return "v" + ++lastToken;
  }
}
