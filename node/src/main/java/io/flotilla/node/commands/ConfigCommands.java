package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.ClusterWideCommand;
import io.flotilla.node.clusterwide.MetadataTrial;
import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.clusterwide.SharedValues;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.EntryCommand;
import io.flotilla.node.session.GlobMatchBudget;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ValueSyntax.BadValue;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The CONFIG subcommands, which read and change the {@link ConfigParameters}. CONFIG SET validates
 * all of its arguments before applying any.
 */
final class ConfigCommands {
  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.container("CONFIG")
              .since("2.0.0")
              .summary("A container for server configuration commands.")
              .complexity("Depends on subcommand."),
          spec(
              "CONFIG GET parameter [parameter ...]",
              "Returns the effective values of configuration parameters."),
          spec(
                  "CONFIG SET parameter value [parameter value ...]",
                  "Sets configuration parameters in-flight.")
              .secrets((argv, index) ->
                  Ascii.text(argv[index - 1]).matches("(?i).*pass|masterauth|masteruser"))
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          spec("CONFIG RESETSTAT", "Resets the server's statistics.")
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          spec("CONFIG REWRITE", "Checks that all changed parameters survive a restart.")
              .since("2.8.0")
              .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
          CommandSpec.node("CONFIG HELP")
              .since("5.0.0")
              .summary("Returns helpful text about the different subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE));

  private final NodeInfo nodeInfo;
  private final ConfigParameters parameters;
  private final PeerQueries queries;
  private final ConfigPropagation propagation;
  private final ClusterAccess cluster;
  private final CutOverFence fence;

  ConfigCommands(
      NodeInfo nodeInfo,
      ConfigParameters parameters,
      PeerQueries queries,
      SharedValues values,
      ClusterAccess cluster) {
    this.cluster = cluster;
    this.fence = new CutOverFence(cluster);
    this.propagation = new ConfigPropagation(parameters, queries, values);
    this.queries = queries;
    this.nodeInfo = nodeInfo;
    this.parameters = parameters;
  }

  private static CommandSpec spec(String syntax, String summary) {
    return CommandSpec.node(syntax)
        .since("2.0.0")
        .summary(summary)
        .complexity("O(N) where N is the number of configuration parameters provided")
        .flags(ADMIN, NOSCRIPT, LOADING, STALE);
  }

  void bind(Bindings bindings) {
    queries.serve(Query.RESET_STATS, request -> resetCounts(request.context()));
    bindings
        .inOrder("config|get", CommandUtils.lookup(this::get))
        .inOrder("config|set", (NodeCommand.Async) this::setOrFence)
        .inEntry("config|set", EntryCommand.thenOnNode(this::forEntry))
        .beforeExec(
            "config|set", (session, queued, limits) -> validate(session, queued.arguments()))
        .inOrder(
            "config|resetstat", queries.command(Query.RESET_STATS, (argv, answers) -> Reply.OK))
        .inOrder("config|rewrite", CommandUtils.prompt((session, argv) -> rewrite(session)));
  }

  /** Writes nothing: cluster-wide parameters are already durable, and the others cannot be. */
  private Reply rewrite(Session session) {
    List<String> lost = parameters.lostOnRestart(session.context());
    return lost.isEmpty()
        ? Reply.OK
        : Reply.error(
            "ERR CONFIG REWRITE cannot save "
                + String.join(", ", lost)
                + ": Flotilla never modifies its configuration file. Set them again after a"
                + " restart, or use the corresponding node settings. Cluster-wide parameters and"
                + " requirepass are already saved");
  }

  private Reply get(Session session, byte[][] argv) {
    return GlobMatchBudget.run(budget -> get(session, argv, budget));
  }

  private Reply get(Session session, byte[][] argv, GlobMatchBudget budget) {
    List<String> patterns = Arrays.stream(argv).skip(2).map(Ascii::text).toList();
    List<Reply> pairs = new ArrayList<>();
    parameters
        .matching(session.context(), patterns, budget)
        .forEach((name, value) -> {
          pairs.add(Reply.bulk(name));
          String plainValue = PlainParameters.value(session, name, value);
          String shown = CutOverFence.isParameter(name) ? fence.value().orElse(value) : value;
          pairs.add(Reply.bulk(plainValue == null ? shown : plainValue));
        });
    return new Reply.Map(pairs);
  }

  /** The validated arguments of CONFIG SET. */
  private record Changes(
      @Nullable String password, Map<String, String> local, Map<String, String> shared) {}

  private Changes validate(Session session, byte[][] argv) {
    SessionContext context = session.context();
    if (argv.length % 2 != 0) {
      throw new CommandException(RedisErrors.SYNTAX);
    }
    Map<String, String> changes = new LinkedHashMap<>();
    for (int i = 2; i < argv.length; i += 2) {
      String given = Ascii.text(argv[i]);
      String name = given.toLowerCase(Locale.ROOT);
      if (!parameters.exists(name)) {
        throw new CommandException(
            Reply.error(
                "ERR Unknown option or number of arguments for CONFIG SET - '" + given + "'"));
      }
      if (changes.containsKey(name)) {
        throw new CommandException(failed(name, "duplicate parameter"));
      }
      if (CutOverFence.isParameter(name) && fence.value().isPresent()) {
        throw new CommandException(
            failed(name, "a cut-over has stopped writes: set it alone, outside a transaction"));
      }
      changes.put(name, Ascii.text(argv[i + 1]));
    }
    String password = changes.remove(ConfigParameters.REQUIREPASS);
    Map<String, String> local = new LinkedHashMap<>();
    Map<String, String> shared = new LinkedHashMap<>();
    for (Map.Entry<String, String> change : changes.entrySet()) {
      String name = change.getKey();
      String plainValue = PlainParameters.value(session, name, parameters.value(context, name));
      if (plainValue != null) {
        if (plainValue.equals(change.getValue())) {
          continue;
        }
        throw new CommandException(failed(name, PlainParameters.reasonForRejection(name)));
      }
      try {
        String value = parameters.check(context, name, change.getValue());
        String sharedName = parameters.sharedName(name);
        if (parameters.isInMemory(name)) {
          if (session.isPlain() && value.length() > SharedValues.MAX_VALUE_BYTES) {
            throw CommandException.ofLimit(
                failed(
                    name, "argument must have at most " + SharedValues.MAX_VALUE_BYTES + " bytes"));
          }
          local.put(name, value);
        } else if (sharedName != null) {
          shared.put(sharedName, value);
        }
      } catch (BadValue e) {
        throw new CommandException(failed(name, String.valueOf(e.getMessage())));
      }
    }
    return new Changes(password, local, shared);
  }

  /** Returns CONFIG SET with only the cluster settings; null if it has none or is invalid. */
  private byte @Nullable [][] forEntry(Session session, byte[][] argv) {
    List<String> words = new ArrayList<>(List.of("CONFIG", "SET"));
    try {
      validate(session, argv).shared().forEach((name, value) -> words.addAll(List.of(name, value)));
    } catch (CommandException invalid) {
      return null;
    }
    return words.size() == 2 ? null : words.stream().map(Ascii::bytes).toArray(byte[][]::new);
  }

  private void setOrFence(Session session, byte[][] argv, NodeCommand.ReplyCallback later) {
    if (argv.length != 4 || !CutOverFence.isParameter(Ascii.text(argv[2]))) {
      set(session, argv, later);
      return;
    }
    String value = Ascii.text(argv[3]);
    if (fence.stopsWrites(value)) {
      new ClusterWideCommand(CommandRunner.Target.NODE, any -> fence.stop(value))
          .start(session, argv, later);
    } else if (!fence.isAvailable()) {
      set(session, argv, later);
    } else {
      liftFence(session, argv, later);
    }
  }

  private void liftFence(Session session, byte[][] argv, NodeCommand.ReplyCallback later) {
    String name = Ascii.text(argv[2]).toLowerCase(Locale.ROOT);
    try {
      var unused = parameters.check(session.context(), name, Ascii.text(argv[3]));
    } catch (BadValue e) {
      later.complete(failed(name, String.valueOf(e.getMessage())));
      return;
    }
    new ClusterWideCommand(CommandRunner.Target.NODE, any -> fence.lift())
        .start(
            session,
            argv,
            outcome -> {
              if (outcome instanceof Reply.Error) {
                later.complete(outcome);
              } else {
                set(session, argv, later);
              }
            });
  }

  private void set(Session session, byte[][] argv, NodeCommand.ReplyCallback later) {
    SessionContext context = session.context();
    Changes changes;
    try {
      changes = validate(session, argv);
    } catch (CommandException invalid) {
      later.complete(invalid.reply());
      return;
    }
    String password = changes.password();
    Map<String, String> local = changes.local();
    Map<String, String> shared = changes.shared();
    // A restriction is committed again: this node's view may be stale, and others must confirm it.
    if (!Restrictions.areAmong(shared)) {
      shared
          .entrySet()
          .removeIf(each -> each.getValue().equals(parameters.value(context, each.getKey())));
    }
    if (password == null) {
      apply(session, local, shared, later);
      return;
    }
    Supplier<Reply> work = MetadataTrial.admit(session, () -> setPassword(context, password));
    new ClusterWideCommand(CommandRunner.Target.NODE, any -> work.get())
        .start(
            session,
            argv,
            outcome -> {
              // UNCONFIRMED means that the password is committed.
              if (outcome instanceof Reply.Error error && !error.code().equals("UNCONFIRMED")) {
                later.complete(outcome);
              } else {
                apply(
                    session,
                    local,
                    shared,
                    rest ->
                        propagation.awaitPassword(
                            session, () -> later.complete(combined(outcome, rest))));
              }
            });
  }

  private Reply setPassword(SessionContext context, String password) {
    try {
      propagation.setPassword(context, password);
      return Reply.OK;
    } catch (CommandException e) {
      return e.reply().code().equals("ERR")
          ? failed(ConfigParameters.REQUIREPASS, e.reply().text().substring("ERR ".length()))
          : e.reply();
    }
  }

  /** The password and the other parameters are separate changes of the metadata. */
  private static Reply combined(Reply ofPassword, Reply ofRest) {
    if (!(ofRest instanceof Reply.Error error)) {
      return ofPassword;
    }
    return error.code().equals("UNCONFIRMED")
        ? error
        : Reply.error(
            "TIMEOUT partially applied: requirepass was set, but the rest of the command failed: "
                + error.text());
  }

  /** Commits the cluster-wide changes, and applies the local ones if that succeeds. */
  private void apply(
      Session session,
      Map<String, String> local,
      Map<String, String> shared,
      NodeCommand.ReplyCallback later) {
    if (shared.isEmpty()) {
      propagation.set(session, local, later);
      return;
    }
    String first = shared.keySet().iterator().next();
    session.hold(true); // A pipelined command must run under the new settings.
    nodeInfo.changeSettings(
        shared,
        failure ->
            session
                .connection()
                .loop()
                .execute(() -> {
                  session.hold(false);
                  if (failure == null) {
                    propagation.awaitSettings(
                        session,
                        applied ->
                            propagation.set(
                                session, local, reply -> confirm(session, shared, reply, later)));
                  } else {
                    later.complete(failed(first, failure));
                  }
                }));
  }

  private void confirm(
      Session session, Map<String, String> shared, Reply reply, NodeCommand.ReplyCallback later) {
    if (reply instanceof Reply.Error || !Restrictions.areAmong(shared)) {
      later.complete(reply);
    } else {
      new ClusterWideCommand(
              CommandRunner.Target.NODE, any -> Restrictions.confirm(cluster, shared))
          .start(session, new byte[][] {Ascii.bytes("CONFIG")}, later);
    }
  }

  private static Reply failed(String name, SettingsFailure failure) {
    return failure.mayTakeEffect()
        ? Reply.error("TIMEOUT outcome unknown: " + failure.reason())
        : failed(name, failure.reason());
  }

  private static Reply.Error failed(String name, String reason) {
    return Reply.error(
        "ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + reason);
  }

  /** Each shard resets its counters on its own loop, so a busy shard resets them slightly later. */
  private CompletionStage<List<byte[]>> resetCounts(SessionContext context) {
    context.counters().reset();
    context.requestMemory().disconnections().reset();
    context.registry().resetCounters();
    return nodeInfo
        .resetCounts()
        .completeOnTimeout(null, InfoCommand.REFRESH_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .handle((done, failure) -> List.of());
  }
}
