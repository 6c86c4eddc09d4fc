package io.flotilla.node.acl;

import io.flotilla.node.errands.ClusterErrand;
import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.access.Selector;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.command.Row;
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
 * ACL's subcommands. Those that show something answer by what this node goes by; those that change
 * users wait for all nodes.
 */
final class AclCommands {
  private static final String[] TO_ALL = {
    "request_policy:all_nodes", "response_policy:all_succeeded"
  };

  static final List<Row> ROWS =
      List.of(
          Row.container("ACL")
              .since("6.0.0")
              .summary("Commands on users and their rights.")
              .complexity("Depends on the subcommand"),
          row("CAT [category]", "Lists the categories, or the commands of one."),
          ofAdmin(
                  "DELUSER username [username ...]",
                  "Deletes users on all nodes, and closes their connections.")
              .tips(TO_ALL),
          ofAdmin(
                  "DRYRUN username command [arg [arg ...]]",
                  "Tells whether a user may run a command.")
              .since("7.0.0"),
          row("GENPASS [bits]", "Draws a password."),
          ofAdmin("GETUSER username", "Shows the rules of a user."),
          row("HELP", "Tells the subcommands.").withoutFlags(Flag.NOSCRIPT),
          ofAdmin("LIST", "Shows all users as the lines of a file."),
          ofAdmin("LOAD", "Refused: see 'flotilla acl import'."),
          ofAdmin("LOG [count | RESET]", "Shows what this node has denied lately."),
          ofAdmin("SAVE", "Does nothing: users are on disk when they are set.").tips(TO_ALL),
          ofAdmin("SETUSER username [rule [rule ...]]", "Makes or changes a user on all nodes.")
              .tips(TO_ALL),
          ofAdmin("USERS", "Lists the names of the users."),
          row("WHOAMI", "Tells the user of the connection."));

  // Redis's.
  private static final int PASSWORD_BITS = 256;
  private static final int MOST_PASSWORD_BITS = 4096;
  private static final int SHOWN_DENIALS = 10;

  private final NodeUsers users;
  private final ClusterUsers cluster;
  private final DenialLog denials;
  private final SecureRandom dice = new SecureRandom();

  AclCommands(NodeUsers users, ClusterUsers cluster, DenialLog denials) {
    this.users = users;
    this.cluster = cluster;
    this.denials = denials;
  }

  private static Row row(String reference, String summary) {
    return Row.node("ACL " + reference)
        .since("6.0.0")
        .summary(summary)
        .complexity("O(N) with N being the size of request and reply")
        .flags(Flag.NOSCRIPT, Flag.LOADING, Flag.STALE);
  }

  private static Row ofAdmin(String reference, String summary) {
    return row(reference, summary).flags(Flag.ADMIN);
  }

  void bind(Bindings bindings) {
    Map<String, NodeCommand.Prompt> prompt =
        Map.of(
            "cat",
            AclCommands::categories,
            "dryrun",
            this::dryRun,
            "genpass",
            (session, argv) -> password(argv),
            "getuser",
            this::show,
            "list",
            this::list,
            "load",
            (session, argv) ->
                Reply.error(
                    "ERR ACL LOAD makes no sense on Flotilla: users are the cluster's; see 'flotilla acl import'"),
            "log",
            this::log,
            "save",
            (session, argv) -> Reply.OK,
            "users",
            (session, argv) -> texts(users.accounts().keySet().stream()),
            "whoami",
            (session, argv) -> Reply.bulk(Login.nameOf(session)));
    prompt.forEach((name, command) -> bindings.inTurn("acl|" + name, command));
    bindings
        .run("acl|setuser", new ClusterErrand(CommandRunner.Target.NODE, this::set))
        .run(
            "acl|deluser",
            new ClusterErrand(
                CommandRunner.Target.NODE, argv -> Reply.integer(cluster.delete(words(argv, 2)))));
  }

  private Reply set(byte[][] argv) {
    cluster.set(Ascii.text(argv[2]), words(argv, 3));
    return Reply.OK;
  }

  private static List<String> words(byte[][] argv, int from) {
    return Arrays.stream(argv).skip(from).map(Ascii::text).toList();
  }

  private static Reply texts(Stream<String> texts) {
    return Reply.array(texts.<Reply>map(Reply::bulk).toList());
  }

  private static Reply tooMany(byte[][] argv) {
    return Reply.error(
        "ERR unknown subcommand or wrong number of arguments for '"
            + Ascii.text(argv[1])
            + "'. Try ACL HELP.");
  }

  private static Reply categories(Session session, byte[][] argv) {
    if (argv.length != 3) {
      return argv.length > 3
          ? tooMany(argv)
          : texts(Arrays.stream(AclCategory.values()).map(AclCategory::redisName));
    }
    AclCategory category = AclCategory.named(Ascii.text(argv[2]));
    return category == null
        ? Reply.error("ERR Unknown category '" + Ascii.text(argv[2]) + "'")
        : texts(
            session.front().book().table().all().stream()
                .filter(each -> each.categories().contains(category))
                .map(Command::fullName));
  }

  private Reply dryRun(Session session, byte[][] argv) {
    Account account = users.accounts().get(Ascii.text(argv[2]));
    if (account == null) {
      return Reply.error("ERR User '" + Ascii.text(argv[2]) + "' not found");
    }
    byte[][] call = Arrays.copyOfRange(argv, 3, argv.length);
    Command command = session.front().book().table().find(call);
    if (command == null || (call.length > 1 && !command.subcommands().isEmpty())) {
      return Reply.error("ERR Command '" + Ascii.text(call[0]) + "' not found");
    }
    if (!command.acceptsCount(call.length)) {
      return Errors.wrongArity(command.fullName());
    }
    Denial denial = account.rights().denial(command, call);
    return denial == null ? Reply.OK : Reply.bulk(denial.inFull());
  }

  /** Answers by the one number that may follow the subcommand. */
  private static Reply byNumber(byte[][] argv, long otherwise, LongFunction<Reply> answer) {
    if (argv.length != 3) {
      return argv.length > 3 ? tooMany(argv) : answer.apply(otherwise);
    }
    return Integers.isStrict(argv[2])
        ? answer.apply(Integers.parseStrict(argv[2]))
        : Errors.NOT_AN_INTEGER;
  }

  private Reply password(byte[][] argv) {
    return byNumber(
        argv,
        PASSWORD_BITS,
        bits -> {
          if (bits < 1 || bits > MOST_PASSWORD_BITS) {
            return Reply.error(
                "ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to "
                    + MOST_PASSWORD_BITS);
          }
          byte[] drawn = new byte[Math.ceilDiv((int) bits, 8)];
          dice.nextBytes(drawn);
          return Reply.bulk(
              HexFormat.of().formatHex(drawn).substring(0, Math.ceilDiv((int) bits, 4)));
        });
  }

  private Reply log(Session session, byte[][] argv) {
    if (argv.length == 3 && Ascii.spells(argv[2], "RESET")) {
      denials.reset();
      return Reply.OK;
    }
    return byNumber(
        argv,
        SHOWN_DENIALS,
        count -> denials.latest(Math.max(0, count), session.front().wallMillis()));
  }

  private Reply list(Session session, byte[][] argv) {
    return texts(
        users.accounts().values().stream()
            .map(each -> each.under(session.front().settings().password()).line()));
  }

  private Reply show(Session session, byte[][] argv) {
    Account stored = users.accounts().get(Ascii.text(argv[2]));
    if (stored == null) {
      return Reply.NIL;
    }
    Account account = stored.under(session.front().settings().password());
    List<Selector> selectors = account.rights().selectors();
    List<Reply> fields =
        new ArrayList<>(
            List.of(
                Reply.bulk("flags"),
                new Reply.Set(account.flags().stream().<Reply>map(Reply::bulk).toList()),
                Reply.bulk("passwords"),
                texts(account.hashes().stream())));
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
