package io.flotilla.node.acl;

import io.flotilla.node.clusterwide.MetadataCommand;
import io.flotilla.node.clusterwide.MetadataTrial;
import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.ErrorReplies;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.session.TransactionLimits;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Selector;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;
import java.util.stream.Stream;

/**
 * The ACL subcommands. Those that read use this node's view of the users; those that change users
 * wait for all nodes to confirm.
 */
final class AclCommands {
  private static final String[] ALL_NODES_TIPS = {
    "request_policy:all_nodes", "response_policy:all_succeeded"
  };

  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.container("ACL")
              .since("6.0.0")
              .summary("Manages users and their permissions.")
              .complexity("Depends on the subcommand"),
          spec("CAT [category]", "Lists the ACL categories, or the commands in a category."),
          adminSpec(
                  "DELUSER username [username ...]",
                  "Deletes users on all nodes and closes their connections.")
              .tips(ALL_NODES_TIPS),
          adminSpec(
                  "DRYRUN username command [arg [arg ...]]",
                  "Checks whether a user may run a command.")
              .secrets((argv, index) -> index > 1)
              .since("7.0.0"),
          spec("GENPASS [bits]", "Generates a random password."),
          adminSpec("GETUSER username", "Shows the rules of a user."),
          spec("HELP", "Lists the subcommands.").withoutFlags(CommandFlag.NOSCRIPT),
          adminSpec("LIST", "Lists all users in ACL file format."),
          adminSpec("LOAD", "Not supported: see 'flotilla acl import'."),
          adminSpec("LOG [count | RESET]", "Lists recent ACL denials."),
          adminSpec("SAVE", "Does nothing: users are persisted on every change.")
              .tips(ALL_NODES_TIPS),
          adminSpec(
                  "SETUSER username [rule [rule ...]]", "Creates or modifies a user on all nodes.")
              .secrets((argv, index) -> index > 1)
              .tips(ALL_NODES_TIPS),
          adminSpec("USERS", "Lists all usernames."),
          spec("WHOAMI", "Returns the username of the connection."));

  // Same values as in Redis.
  private static final int PASSWORD_BITS = 256;
  private static final int MAX_PASSWORD_BITS = 4096;
  private static final int DEFAULT_LOG_COUNT = 10;

  /** Each node sends at least this many entries, so that older ones count toward their groups. */
  private static final int MERGED_LOG_COUNT = 512;

  private final LocalAclUsers users;
  private final ClusterUsers cluster;
  private final AclLog denials;
  private final PeerQueries queries;
  private final SecureRandom random = new SecureRandom();

  AclCommands(LocalAclUsers users, ClusterUsers cluster, AclLog denials, PeerQueries queries) {
    this.queries = queries;
    this.users = users;
    this.cluster = cluster;
    this.denials = denials;
  }

  private static CommandSpec spec(String syntax, String summary) {
    return CommandSpec.node("ACL " + syntax)
        .since("6.0.0")
        .summary(summary)
        .complexity("O(N) where N is the size of the request and the reply")
        .flags(CommandFlag.NOSCRIPT, CommandFlag.LOADING, CommandFlag.STALE);
  }

  private static CommandSpec adminSpec(String syntax, String summary) {
    return spec(syntax, summary).flags(CommandFlag.ADMIN);
  }

  void bind(Bindings bindings) {
    Map<String, NodeCommand.Sync> handlers =
        Map.of(
            "cat",
            AclCommands::categories,
            "dryrun",
            this::dryRun,
            "genpass",
            (session, argv) -> generatePassword(argv),
            "getuser",
            this::getUser,
            "list",
            this::list,
            "load",
            (session, argv) ->
                Reply.error(
                    (session.isPlain()
                            ? "ERR This Redis instance is not configured to use an ACL file. Users"
                            : "ERR ACL LOAD is not supported on Flotilla: users")
                        + " are stored cluster-wide; see 'flotilla acl import'"),
            "save",
            (session, argv) -> Reply.OK,
            "users",
            (session, argv) -> bulkArray(users.users().keySet().stream()),
            "whoami",
            (session, argv) -> Reply.bulk(Login.nameOf(session)));
    handlers.forEach((name, command) -> bindings.inOrder("acl|" + name, command));
    queries.serveNow(
        Query.ACL_LOG, request -> denials.latest(PeerQueries.number(request.argv()[0])));
    queries.serveNow(
        Query.ACL_LOG_RESET,
        request -> {
          denials.reset();
          return List.of();
        });
    bindings.inOrder("acl|log", (NodeCommand.Async) this::log);
    MetadataCommand.bind(
        bindings,
        "acl|setuser",
        cluster.cluster(),
        (session, request, database) -> target -> set(cluster.of(target), request.arguments()));
    MetadataCommand.bindDeletion(
        bindings,
        "acl|deluser",
        cluster.cluster(),
        (session, request, database) ->
            target -> Reply.integer(cluster.of(target).delete(args(request.arguments(), 2))));
    bindings.beforeExec("config|set", this::checkRequirepass);
  }

  private static Reply set(ClusterUsers target, byte[][] argv) {
    target.set(Ascii.text(argv[2]), args(argv, 3));
    return Reply.OK;
  }

  private void checkRequirepass(Session session, ClientRequest queued, TransactionLimits limits) {
    byte[][] argv = queued.arguments();
    for (int i = 2; i + 1 < argv.length; i += 2) {
      if (Ascii.equalsIgnoreCase(argv[i], "REQUIREPASS")) {
        byte[] password = argv[i + 1];
        MetadataTrial.of(session, limits, cluster.cluster())
            .add(target -> {
              cluster.of(target).setRequirepass(Ascii.text(password));
              return Reply.OK;
            });
      }
    }
  }

  private static List<String> args(byte[][] argv, int from) {
    return Arrays.stream(argv).skip(from).map(Ascii::text).toList();
  }

  private static Reply bulkArray(Stream<String> values) {
    return Reply.array(values.<Reply>map(Reply::bulk).toList());
  }

  private static Reply categories(Session session, byte[][] argv) {
    int level = session.context().router().table().view().featureLevel();
    if (argv.length != 3) {
      return argv.length > 3
          ? ErrorReplies.tooManyArguments(argv)
          : bulkArray(
              Arrays.stream(AclCategory.values())
                  .filter(each -> each.isAvailableAt(level))
                  .flatMap(each ->
                      each == AclCategory.STRING
                          ? Stream.of(each.redisName(), "array")
                          : Stream.of(each.redisName())));
    }
    if (Ascii.equalsIgnoreCase(argv[2], "ARRAY")) {
      return Reply.EMPTY_ARRAY; // Rules may name it, but its commands are not supported.
    }
    AclCategory category = AclCategory.named(Ascii.text(argv[2]));
    return category == null || !category.isAvailableAt(level)
        ? Reply.error("ERR Unknown category '" + Ascii.text(argv[2]) + "'")
        : bulkArray(
            session.context().registry().table().all().stream()
                .filter(each -> each.isAvailableAt(level) && each.categories().contains(category))
                .map(Command::fullName));
  }

  private Reply dryRun(Session session, byte[][] argv) {
    AclUser user = users.users().get(Ascii.text(argv[2]));
    if (user == null) {
      return Reply.error("ERR User '" + Ascii.text(argv[2]) + "' not found");
    }
    byte[][] call = Arrays.copyOfRange(argv, 3, argv.length);
    Command command = session.context().registry().table().find(call);
    if (command == null || (call.length > 1 && !command.subcommands().isEmpty())) {
      return Reply.error("ERR Command '" + Ascii.text(call[0]) + "' not found");
    }
    if (!command.acceptsCount(call.length)) {
      return RedisErrors.wrongArity(command.fullName());
    }
    Denial denial = user.permissions().denial(command, call);
    return denial == null ? Reply.OK : Reply.bulk(denial.verboseMessage());
  }

  /** Computes the reply from the subcommand's optional integer argument. */
  private static Reply withOptionalCount(
      byte[][] argv, long defaultValue, LongFunction<Reply> handler) {
    if (argv.length != 3) {
      return argv.length > 3 ? ErrorReplies.tooManyArguments(argv) : handler.apply(defaultValue);
    }
    return Integers.isStrict(argv[2])
        ? handler.apply(Integers.parseStrict(argv[2]))
        : RedisErrors.NOT_AN_INTEGER;
  }

  private Reply generatePassword(byte[][] argv) {
    return withOptionalCount(
        argv,
        PASSWORD_BITS,
        bits -> {
          if (bits < 1 || bits > MAX_PASSWORD_BITS) {
            return Reply.error(
                "ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to "
                    + MAX_PASSWORD_BITS);
          }
          byte[] randomBytes = new byte[Math.ceilDiv((int) bits, 8)];
          random.nextBytes(randomBytes);
          return Reply.bulk(
              HexFormat.of().formatHex(randomBytes).substring(0, Math.ceilDiv((int) bits, 4)));
        });
  }

  private void log(Session session, byte[][] argv, ReplyCallback later) {
    if (argv.length == 3 && Ascii.equalsIgnoreCase(argv[2], "RESET")) {
      queries.askAll(session, Query.ACL_LOG_RESET, argv, answers -> Reply.OK, later);
      return;
    }
    Reply parsed = withOptionalCount(argv, DEFAULT_LOG_COUNT, Reply::integer);
    if (!(parsed instanceof Reply.Int given)) {
      later.complete(parsed);
      return;
    }
    SessionContext context = session.context();
    long count = Math.clamp(given.value(), 0, context.settings().denialLogLength());
    byte[][] request = {PeerQueries.element(Math.max(count, MERGED_LOG_COUNT))};
    queries.askAll(
        session,
        Query.ACL_LOG,
        request,
        answers -> AclLog.merged(answers, count, context.wallMillis()),
        later);
  }

  private Reply list(Session session, byte[][] argv) {
    return bulkArray(
        users.users().values().stream()
            .map(each ->
                each.withNodePassword(session.context().settings().password()).toAclLine()));
  }

  private Reply getUser(Session session, byte[][] argv) {
    AclUser stored = users.users().get(Ascii.text(argv[2]));
    if (stored == null) {
      return Reply.NIL;
    }
    AclUser user = stored.withNodePassword(session.context().settings().password());
    List<Selector> selectors = user.permissions().selectors();
    List<Reply> fields =
        new ArrayList<>(
            List.of(
                Reply.bulk("flags"),
                new Reply.Set(user.flags().stream().<Reply>map(Reply::bulk).toList()),
                Reply.bulk("passwords"),
                bulkArray(user.hashes().stream())));
    fields.addAll(fields(selectors.getFirst()));
    fields.add(Reply.bulk("selectors"));
    fields.add(
        Reply.array(
            selectors.stream().skip(1).<Reply>map(each -> new Reply.Map(fields(each))).toList()));
    return new Reply.Map(fields);
  }

  private static List<Reply> fields(Selector selector) {
    return Stream.of(
            "commands",
            selector.commands(),
            "keys",
            selector.keys(),
            "channels",
            selector.channels())
        .<Reply>map(Reply::bulk)
        .toList();
  }
}
