package io.flotilla.statemachine.fuzz;

import java.util.List;

/** A test case of the cluster fuzzer. Its clients are numbered from 0 and named from A. */
record ClusterCase(List<Client> clients, List<Action> actions) {
  /** The counter with which each transaction of a race reports its place in the commit order. */
  static final FuzzCommand COUNT_COMMIT = FuzzCommand.of("INCR", ArgumentGenerator.TAG + "order");

  /** A connection to the plain port of a node. */
  record Client(int node, int protocol) {}

  /** Commands that one client sends before it reads. Without commands, it only reads pushes. */
  record Pipeline(int client, List<FuzzCommand> commands) {}

  /** One step. Only a race has several pipelines. */
  record Action(Kind kind, List<Pipeline> pipelines) {
    static Action of(Kind kind, int client, List<FuzzCommand> commands) {
      return new Action(kind, List.of(new Pipeline(client, commands)));
    }
  }

  /** How an action runs. A client that is still blocked gets CLIENT UNBLOCK first. */
  enum Kind {
    /** A pipeline whose replies are awaited. */
    SEND,
    /** Like SEND, but the result depends on timing unless all commands are kept. */
    SEND_WHOLE,
    /** A command without a timeout, which may stay blocked during later actions. */
    BLOCK,
    /** Simultaneous transactions. Redis runs them in the order in which the cluster did. */
    RACE
  }

  static String nameOf(int client) {
    return Character.toString('A' + client);
  }

  /** The argument that stands for a client's ID, which differs between the servers. */
  static String idPlaceholder(int client) {
    return "<" + nameOf(client) + ">";
  }

  ClusterCase with(List<Action> others) {
    return new ClusterCase(clients, List.copyOf(others));
  }

  long commandCount() {
    return actions.stream()
        .flatMap(action -> action.pipelines().stream())
        .mapToLong(pipeline -> pipeline.commands().size())
        .sum();
  }

  /** Formats the case with one line per pipeline. */
  String formatted() {
    StringBuilder text = new StringBuilder();
    for (Action action : actions) {
      for (Pipeline pipeline : action.pipelines()) {
        Client client = clients.get(pipeline.client());
        List<String> commands = pipeline.commands().stream().map(FuzzCommand::formatted).toList();
        text.append(
            "%s (n%d, RESP%d%s)> %s\n"
                .formatted(
                    nameOf(pipeline.client()),
                    client.node() + 1,
                    client.protocol(),
                    action.kind() == Kind.RACE ? ", racing" : "",
                    commands.isEmpty() ? "PING" : String.join("; ", commands)));
      }
    }
    return text.toString();
  }
}
