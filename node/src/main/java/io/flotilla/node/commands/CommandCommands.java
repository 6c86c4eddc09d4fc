package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.GlobMatchBudget;
import io.flotilla.node.session.ServerQuery;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.KeySpec.Begin;
import io.flotilla.statemachine.command.KeySpec.Find;
import io.flotilla.statemachine.command.KeyUses;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The COMMAND subcommands, which expose the command table so that clients can locate keys in
 * arguments.
 */
final class CommandCommands {

  static final List<CommandSpec> SPECS =
      List.of(
          commandSpec(
                  "COMMAND [subcommand [argument ...]]",
                  "2.8.13",
                  "Returns detailed information about all commands.")
              .arity(-1)
              .tips("nondeterministic_output_order"),
          commandSpec("COMMAND COUNT", "2.8.13", "Returns a count of commands."),
          commandSpec(
                  "COMMAND DOCS [command-name [command-name ...]]",
                  "7.0.0",
                  "Returns documentary information about one, multiple or all commands.")
              .tips("nondeterministic_output_order"),
          commandSpec(
              "COMMAND GETKEYS command [arg ...]",
              "2.8.13",
              "Extracts the key names from an arbitrary command."),
          commandSpec(
              "COMMAND GETKEYSANDFLAGS command [arg ...]",
              "7.0.0",
              "Extracts the key names and access flags for an arbitrary command."),
          commandSpec(
              "COMMAND HELP", "5.0.0", "Returns helpful text about the different subcommands."),
          commandSpec(
                  "COMMAND INFO [command-name [command-name ...]]",
                  "2.8.13",
                  "Returns information about one, multiple or all commands.")
              .tips("nondeterministic_output_order"),
          commandSpec(
                  "COMMAND LIST [FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]",
                  "7.0.0",
                  "Returns a list of command names.")
              .tips("nondeterministic_output_order"));

  private final CommandTable table;

  CommandCommands(CommandTable table) {
    this.table = table;
  }

  private static CommandSpec commandSpec(String syntax, String since, String summary) {
    return CommandSpec.node(syntax)
        .since(since)
        .summary(summary)
        .complexity("O(N) where N is the number of commands to look up")
        .flags(LOADING, STALE);
  }

  void bind(Bindings bindings) {
    for (String subcommand :
        List.of("", "|count", "|docs", "|getkeys", "|getkeysandflags", "|info", "|list")) {
      String fullName = "command" + subcommand;
      bindings.immediate(
          fullName,
          (ServerQuery)
              (context, argv) ->
                  reply(context.router().table().view().featureLevel(), fullName, argv));
    }
  }

  /** Replies to COMMAND or to any subcommand except HELP. */
  Reply reply(int featureLevel, String fullName, byte[][] argv) {
    return switch (fullName) {
      case "command|count" -> Reply.integer(table.commands().size());
      case "command|docs" -> lookup(argv, () -> docs(argv));
      case "command|getkeys" -> keys(argv, false);
      case "command|getkeysandflags" -> keys(argv, true);
      case "command|info" -> lookup(argv, () -> info(argv));
      case "command|list" ->
          lookup(argv, () -> GlobMatchBudget.run(budget -> list(featureLevel, argv, budget)));
      default -> info(table.commands());
    };
  }

  private static Reply lookup(byte[][] argv, Supplier<Reply> reply) {
    return CommandUtils.hasTooManyLookups(argv) ? CommandUtils.TOO_MANY_LOOKUPS : reply.get();
  }

  /** Finds a command by name, or a subcommand by {@code container|name}. */
  private @Nullable Command find(byte[] name) {
    String text = Ascii.text(name);
    int bar = text.indexOf('|');
    if (bar < 0) {
      return table.find(name);
    }
    Command container = table.find(Ascii.bytes(text.substring(0, bar)));
    return container == null
        ? null
        : container.subcommands().get(text.substring(bar + 1).toLowerCase(Locale.ROOT));
  }

  private Reply info(byte[][] argv) {
    if (argv.length == 2) {
      return info(table.commands());
    }
    List<Reply> infos = new ArrayList<>();
    Map<String, Reply> cache = new HashMap<>();
    for (int i = 2; i < argv.length; i++) {
      Command command = find(argv[i]);
      infos.add(
          command == null
              ? Reply.NIL
              : cache.computeIfAbsent(command.fullName(), name -> info(command)));
    }
    return Reply.array(infos);
  }

  private static Reply info(Collection<Command> commands) {
    return Reply.array(commands.stream().map(CommandCommands::info).toList());
  }

  private static Reply info(Command command) {
    int[] range = command.legacyKeyRange();
    return Reply.array(
        Reply.bulk(command.fullName()),
        Reply.integer(command.arity()),
        simpleStrings(command.flags().stream().map(CommandFlag::redisName).toList()),
        Reply.integer(range[0]),
        Reply.integer(range[1]),
        Reply.integer(range[2]),
        simpleStrings(
            command.categories().stream().map(category -> "@" + category.redisName()).toList()),
        bulks(command.tips()),
        new Reply.Set(command.keySpecs().stream().map(CommandCommands::keySpec).toList()),
        Reply.array(command.subcommands().values().stream().map(CommandCommands::info).toList()));
  }

  private static Reply simpleStrings(List<String> values) {
    return new Reply.Set(values.stream().map(Reply.Simple::new).toList());
  }

  private static Reply bulks(List<String> texts) {
    return new Reply.Set(texts.stream().map(Reply::bulk).toList());
  }

  private static Reply keySpec(KeySpec keySpec) {
    Reply begin =
        switch (keySpec.begin()) {
          case Begin.Index index ->
              typed("index", List.of(Reply.bulk("index"), Reply.integer(index.argIndex())));
          case Begin.Keyword keyword ->
              typed(
                  "keyword",
                  List.of(
                      Reply.bulk("keyword"), Reply.bulk(keyword.token()),
                      Reply.bulk("startfrom"), Reply.integer(keyword.from())));
          case Begin.Unknown unknown -> typed("unknown", List.of());
        };
    Reply find =
        switch (keySpec.find()) {
          case Find.Range range ->
              typed(
                  "range",
                  List.of(
                      Reply.bulk("lastkey"), Reply.integer(range.last()),
                      Reply.bulk("keystep"), Reply.integer(range.step()),
                      Reply.bulk("limit"), Reply.integer(range.limit())));
          case Find.Number number ->
              typed(
                  "keynum",
                  List.of(
                      Reply.bulk("keynumidx"), Reply.integer(number.count()),
                      Reply.bulk("firstkey"), Reply.integer(number.first()),
                      Reply.bulk("keystep"), Reply.integer(number.step())));
          case Find.Unknown unknown -> typed("unknown", List.of());
        };
    return new Reply.Map(
        List.of(
            Reply.bulk("flags"), KeyUses.flagNames(keySpec.flags()),
            Reply.bulk("begin_search"), begin,
            Reply.bulk("find_keys"), find));
  }

  private static Reply typed(String type, List<Reply> fields) {
    return new Reply.Map(
        List.of(Reply.bulk("type"), Reply.bulk(type), Reply.bulk("spec"), new Reply.Map(fields)));
  }

  private Reply docs(byte[][] argv) {
    List<Reply> docs = new ArrayList<>();
    if (argv.length == 2) {
      table.commands().forEach(command -> addDocs(docs, command));
    }
    Map<String, Reply> cache = new HashMap<>();
    for (int i = 2; i < argv.length; i++) {
      Command command = find(argv[i]);
      if (command != null) {
        docs.add(Reply.bulk(command.fullName()));
        docs.add(cache.computeIfAbsent(command.fullName(), name -> doc(command)));
      }
    }
    return new Reply.Map(docs);
  }

  private static void addDocs(List<Reply> docs, Command command) {
    docs.add(Reply.bulk(command.fullName()));
    docs.add(doc(command));
  }

  private static Reply doc(Command command) {
    List<Reply> doc = new ArrayList<>();
    addDoc(doc, "summary", command.summary());
    addDoc(doc, "since", command.since());
    addDoc(doc, "group", command.group());
    if (!command.complexity().isEmpty()) {
      addDoc(doc, "complexity", command.complexity());
    }
    int nameTokens = command.fullName().split("\\|", -1).length;
    List<CommandSyntax.Argument> arguments = CommandSyntax.of(command.reference(), nameTokens);
    if (!arguments.isEmpty()) {
      doc.add(Reply.bulk("arguments"));
      doc.add(CommandSyntax.toReply(arguments, command.keySpecs().size()));
    }
    if (!command.subcommands().isEmpty()) {
      List<Reply> subcommands = new ArrayList<>();
      command.subcommands().values().forEach(subcommand -> addDocs(subcommands, subcommand));
      doc.add(Reply.bulk("subcommands"));
      doc.add(new Reply.Map(subcommands));
    }
    return new Reply.Map(doc);
  }

  private static void addDoc(List<Reply> doc, String name, String value) {
    doc.add(Reply.bulk(name));
    doc.add(Reply.bulk(value));
  }

  private Reply keys(byte[][] argv, boolean withFlags) {
    byte[][] commandArgv = java.util.Arrays.copyOfRange(argv, 2, argv.length);
    return KeyUses.reply(table.find(commandArgv), commandArgv, withFlags);
  }

  private Reply list(int featureLevel, byte[][] argv, GlobMatchBudget budget) {
    Predicate<Command> filter = command -> true;
    if (argv.length == 5 && CommandUtils.upper(argv[2]).equals("FILTERBY")) {
      String value = Ascii.text(argv[4]);
      switch (CommandUtils.upper(argv[3])) {
        case "MODULE" ->
            filter = command -> BuiltInModules.hasCommand(featureLevel, value, command);
        case "ACLCAT" -> {
          AclCategory category = AclCategory.named(value);
          filter = command -> category != null && command.categories().contains(category);
        }
        case "PATTERN" -> {
          Predicate<String> names = NamePatterns.of(value, budget);
          filter = command -> names.test(command.fullName());
        }
        default -> {
          return RedisErrors.SYNTAX;
        }
      }
    } else if (argv.length != 2) {
      return RedisErrors.SYNTAX;
    }
    return Reply.array(
        table.all().stream()
            .filter(filter)
            .map(command -> Reply.bulk(command.fullName()))
            .toList());
  }
}
