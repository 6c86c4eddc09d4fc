package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.fuzz.ClusterCase.Action;
import io.flotilla.statemachine.fuzz.ClusterCase.Client;
import io.flotilla.statemachine.fuzz.ClusterCase.Kind;
import io.flotilla.statemachine.fuzz.ClusterCase.Pipeline;
import io.flotilla.statemachine.transcripts.ServerVersion;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Generates one test case of the cluster fuzzer from a seed, regardless of any reply.
 *
 * <p>Clients A to D send most commands, E and F mostly subscribe, and G and H mostly block. Random
 * commands rarely meet on a key, so some sequences watch or read the key of the next command.
 */
final class ClusterGenerator {
  private static final int CLIENTS = 8;
  private static final int WORKERS = 4;
  private static final int FIRST_SUBSCRIBER = 4;
  private static final int FIRST_WAITER = 6;
  private static final int DATABASES = 3;
  private static final int MIN_ACTIONS = 40;
  private static final int MAX_ACTIONS = 200;

  private static final Grammar DATA = Grammar.read(ServerVersion.TARGET);
  private static final Grammar SESSIONS = Grammar.read("/fuzz/sessions.txt", ServerVersion.TARGET);
  private static final Generator DATA_COMMANDS =
      new Generator(
          DATA,
          DATA.names(),
          new CommandFilter(new CommandTable(CommandGroups.ALL), ServerVersion.TARGET));

  private final Random random;
  private final ArgumentGenerator values;
  private final Generator.CommandSource data;
  private final ClusterExclusions exclusions;
  private final List<ClusterFeature> features = new ArrayList<>();
  private final List<Client> clients = new ArrayList<>();
  private final List<Action> actions = new ArrayList<>();
  private final Set<Integer> stoppedTracking = new HashSet<>();

  private ClusterGenerator(long seed, Set<ClusterFeature> allowed, int shards) {
    random = new Random(seed * 0x9e3779b97f4a7c15L);
    values = new ArgumentGenerator(random);
    data = DATA_COMMANDS.source(random, values);
    for (ClusterFeature feature : ClusterFeature.values()) {
      if (random.nextInt(5) < 3 && allowed.contains(feature)) {
        features.add(feature);
      }
    }
    exclusions = new ClusterExclusions(shards, features);

    int firstNode = random.nextInt(ClusterFuzz.NODES);
    int nodes = random.nextInt(6) == 0 ? 1 : ClusterFuzz.NODES;
    for (int i = 0; i < CLIENTS; i++) {
      int node = (firstNode + random.nextInt(nodes)) % ClusterFuzz.NODES;
      clients.add(new Client(node, random.nextInt(3) == 0 ? 2 : 3));
    }
  }

  static ClusterCase generate(long seed, Set<ClusterFeature> allowed, int shards) {
    return new ClusterGenerator(seed, allowed, shards).generate();
  }

  private ClusterCase generate() {
    setUpClients();
    int length = actions.size() + random.nextInt(MIN_ACTIONS, MAX_ACTIONS);
    while (actions.size() < length) {
      if (features.isEmpty() || random.nextBoolean()) {
        send(random.nextInt(12) == 0 ? random.nextInt(CLIENTS) : worker(), pipeline());
      } else {
        exercise(pick(features));
      }
      if (random.nextInt(3) == 0) {
        send(random.nextInt(FIRST_WAITER));
      }
    }
    IntStream.range(0, CLIENTS).forEach(client -> send(client));
    readAllKeys();
    return new ClusterCase(clients, actions);
  }

  private void setUpClients() {
    if (features.contains(ClusterFeature.NOTIFICATIONS)) {
      send(worker(), FuzzCommand.of("CONFIG", "SET", "notify-keyspace-events", "KEAm"));
    }
    for (int client = FIRST_SUBSCRIBER; client < FIRST_WAITER; client++) {
      if (features.contains(ClusterFeature.NOTIFICATIONS)) {
        send(client, template("notifications subscriptions"));
      }
      if (features.contains(ClusterFeature.PUBSUB)) {
        send(client, FuzzCommand.of("SUBSCRIBE", "c0", "c1"));
      }
      if (features.contains(ClusterFeature.TRACKING)) {
        send(client, FuzzCommand.of("SUBSCRIBE", "__redis__:invalidate"));
      }
    }
    if (features.contains(ClusterFeature.TRACKING)) {
      IntStream.range(0, WORKERS).forEach(client -> send(client, template("tracking modes")));
    }
  }

  private void exercise(ClusterFeature feature) {
    switch (feature) {
      case WATCH -> watchNextCommand();
      case TRACKING -> trackNextCommand();
      case PUBSUB, NOTIFICATIONS -> subscribe(template(feature + " subscriptions"));
      case BLOCKING -> {
        int client = random.nextInt(4) == 0 ? worker() : random.nextInt(FIRST_WAITER, CLIENTS);
        actions.add(Action.of(Kind.BLOCK, client, List.of(blockingCommand(0))));
      }
      case DATABASES -> send(random.nextInt(CLIENTS), template("databases"));
      case SERVER ->
          send(
              random.nextInt(CLIENTS),
              random.nextInt(4) == 0 ? FuzzCommand.of("RESET") : template("server"));
      case SCRIPTS -> send(worker(), FuzzScripts.IS_TIME_NEW, script(), FuzzScripts.IS_TIME_NEW);
      case EXPIRATION -> expire(keyOf(dataCommand()));
      case RACES -> race();
    }
  }

  private void watchNextCommand() {
    int watcher = worker();
    FuzzCommand next = command();
    if (random.nextInt(3) == 0) {
      send(worker(), next); // A repeated write often changes nothing.
    }
    send(watcher, FuzzCommand.of("WATCH", keyOf(next)));
    send(worker(), next);
    send(watcher, transaction());
  }

  private void trackNextCommand() {
    int reader = worker();
    FuzzCommand next = command();
    if (random.nextInt(6) == 0) {
      FuzzCommand mode = template("tracking modes");
      send(reader, random.nextBoolean() ? List.of(mode) : atomically(mode));
    } else if (random.nextInt(12) == 0) {
      send(reader);
      send(reader, FuzzCommand.of("CLIENT", "TRACKING", "OFF"));
      send(
          reader,
          atomically(FuzzCommand.of("CLIENT", "TRACKING", "ON"), dataCommand(), dataCommand()));
    }
    send(reader, template("tracking"), FuzzCommand.of("TYPE", keyOf(next)));
    send(worker(), next);
    send(reader);
  }

  /** A command with several replies is sent alone, so that replies can be matched to commands. */
  private void subscribe(FuzzCommand line) {
    int client = random.nextInt(FIRST_WAITER);
    if (clients.get(client).protocol() == 2) {
      client = random.nextInt(FIRST_SUBSCRIBER, FIRST_WAITER);
    }
    if (line.size() == 2 && random.nextBoolean()) {
      send(client, command(), line, command());
    } else if (line.size() == 2
        && clients.get(client).protocol() == 3
        && !exclusions.excludesWhenAtomic(line)) {
      boolean ends = line.name().contains("UNSUB");
      send(
          client,
          atomically(dataCommand(), line, ends ? FuzzCommand.of("ECHO", "v") : dataCommand()));
    } else {
      send(client, line);
    }
  }

  /** The final write makes both servers remove the key, unless a sweep already has. */
  private void expire(String key) {
    List<FuzzCommand> commands =
        List.of(
            FuzzCommand.of("PEXPIRE", key, "1"),
            FuzzCommand.of("BLPOP", ArgumentGenerator.TAG + "absent", "0.005"),
            FuzzCommand.of("DEL", key));
    actions.add(Action.of(Kind.SEND_WHOLE, worker(), commands));
  }

  private void race() {
    List<Pipeline> pipelines = new ArrayList<>();
    for (int client = random.nextInt(WORKERS - 1); client < WORKERS; client++) {
      List<FuzzCommand> commands = new ArrayList<>();
      Collections.addAll(
          commands,
          FuzzCommand.of("SELECT", "0"),
          FuzzCommand.of("MULTI"),
          ClusterCase.COUNT_COMMIT);
      queuedCommands().filter(line -> !exclusions.excludesInRace(line)).forEach(commands::add);
      commands.add(FuzzCommand.of("EXEC"));
      pipelines.add(new Pipeline(client, commands));
    }
    actions.add(new Action(Kind.RACE, pipelines));
  }

  private void readAllKeys() {
    int databases = features.contains(ClusterFeature.DATABASES) ? DATABASES : 1;
    for (int database = 0; database < databases; database++) {
      List<FuzzCommand> reads = new ArrayList<>();
      Collections.addAll(
          reads, FuzzCommand.of("SELECT", "" + database), FuzzCommand.of("KEYS", "*"));
      for (String key : ArgumentGenerator.allKeys()) {
        reads.add(FuzzCommand.of("PEXPIRETIME", key));
        reads.add(
            switch (key.charAt(ArgumentGenerator.TAG.length())) {
              case 'h' -> FuzzCommand.of("HGETALL", key);
              case 'l' -> FuzzCommand.of("LRANGE", key, "0", "-1");
              case 's' -> FuzzCommand.of("SMEMBERS", key);
              case 'z', 'x', 'g' -> FuzzCommand.of("ZRANGE", key, "0", "-1", "WITHSCORES");
              case 'r' -> FuzzCommand.of("XINFO", "STREAM", key, "FULL", "COUNT", "0");
              default -> FuzzCommand.of("GET", key);
            });
      }
      send(FIRST_WAITER, reads);
    }
  }

  private List<FuzzCommand> pipeline() {
    List<FuzzCommand> commands = new ArrayList<>();
    for (int i = random.nextInt(random.nextInt(5) == 0 ? 30 : 4); i >= 0; i--) {
      commands.addAll(random.nextInt(6) == 0 ? transaction() : List.of(command()));
    }
    return commands;
  }

  private List<FuzzCommand> transaction() {
    List<FuzzCommand> commands = new ArrayList<>(List.of(FuzzCommand.of("MULTI")));
    queuedCommands().forEach(commands::add);
    commands.add(FuzzCommand.of(random.nextInt(20) == 0 ? "DISCARD" : "EXEC"));
    return commands;
  }

  private List<FuzzCommand> atomically(FuzzCommand... queued) {
    List<FuzzCommand> commands = new ArrayList<>(List.of(FuzzCommand.of("MULTI")));
    Stream.of(queued).filter(line -> !exclusions.excludesWhenAtomic(line)).forEach(commands::add);
    commands.add(FuzzCommand.of("EXEC"));
    return commands;
  }

  private Stream<FuzzCommand> queuedCommands() {
    return Stream.generate(this::command)
        .filter(line -> !exclusions.excludesWhenAtomic(line))
        .limit(random.nextInt(6));
  }

  private FuzzCommand command() {
    return features.contains(ClusterFeature.SCRIPTS) && random.nextInt(6) == 0
        ? script()
        : simpleCommand();
  }

  private FuzzCommand script() {
    FuzzCommand line =
        FuzzScripts.calling(
            Stream.generate(this::simpleCommand)
                .filter(called -> !exclusions.excludesInScript(called))
                .limit(1 + random.nextInt(3))
                .toList(),
            random);
    return exclusions.excludes(line) ? script() : line;
  }

  private FuzzCommand simpleCommand() {
    if (features.isEmpty() || random.nextBoolean()) {
      return dataCommand();
    }
    ClusterFeature feature = pick(features);
    return switch (feature) {
      case PUBSUB -> template("pubsub");
      case BLOCKING -> random.nextInt(6) == 0 ? blockingCommand(2) : template("blocking");
      case SCRIPTS -> random.nextInt(4) == 0 ? scriptingCommand() : dataCommand();
      case WATCH, NOTIFICATIONS, TRACKING, DATABASES, SERVER ->
          random.nextInt(3) == 0 ? template(feature.toString()) : dataCommand();
      case EXPIRATION, RACES -> dataCommand();
    };
  }

  private FuzzCommand scriptingCommand() {
    return random.nextInt(3) == 0 ? FuzzScripts.IS_TIME_NEW : FuzzScripts.cacheCommand(random);
  }

  private FuzzCommand dataCommand() {
    FuzzCommand line;
    do {
      line = data.lines().getLast();
    } while (exclusions.excludes(line));
    return line;
  }

  private FuzzCommand blockingCommand(int timeoutMillis) {
    FuzzCommand line = template("blocking waits");
    boolean takesMillis = line.name().startsWith("XREAD");
    return line.replaced("<timeout>", takesMillis ? "" + timeoutMillis : "" + timeoutMillis / 1e3);
  }

  private FuzzCommand template(String group) {
    Grammar.Form form = pick(SESSIONS.forms(List.of(group)));
    FuzzCommand line =
        FuzzCommand.of(Grammar.arguments(form, random, values).toArray(String[]::new));
    return exclusions.excludes(line) ? template(group) : line;
  }

  /** Returns one of the command's keys, or sometimes any key. */
  private String keyOf(FuzzCommand line) {
    List<String> keys =
        IntStream.range(1, line.size())
            .mapToObj(line::text)
            .filter(ArgumentGenerator.allKeys()::contains)
            .toList();
    return keys.isEmpty() || random.nextInt(6) == 0 ? values.anyKey() : pick(keys);
  }

  private int worker() {
    return random.nextInt(WORKERS);
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private void send(int client, FuzzCommand... commands) {
    send(client, List.of(commands));
  }

  private void send(int client, List<FuzzCommand> commands) {
    for (FuzzCommand line : commands) {
      String mode = line.name().equals("CLIENT") && line.size() > 2 ? line.upperArg(2) : "";
      if (mode.equals("OFF") || line.name().equals("RESET")) {
        stoppedTracking.add(client);
      } else if (mode.equals("ON") && stoppedTracking.remove(client)) {
        // Redis would still invalidate the keys that the client read before it stopped tracking.
        send(client, FuzzCommand.of("FLUSHALL"));
        send(client);
      }
    }
    actions.add(Action.of(Kind.SEND, client, commands));
  }
}
