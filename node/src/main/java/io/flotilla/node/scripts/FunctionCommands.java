package io.flotilla.node.scripts;

import static io.flotilla.statemachine.command.CommandFlag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.STALE;
import static io.flotilla.statemachine.command.CommandFlag.WRITE;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.ClusterWideCommand;
import io.flotilla.node.clusterwide.MetadataCommand;
import io.flotilla.node.scripts.ClusterLibraries.Policy;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.EntryCommand;
import io.flotilla.node.session.GlobMatchBudget;
import io.flotilla.node.work.Computation;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.MetadataLimits;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import io.flotilla.statemachine.scripting.functions.RegisteredFunction;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** The FUNCTION subcommands. Any node handles them for the whole cluster. */
final class FunctionCommands {
  private static final String ALL_SHARDS_TIP = "request_policy:all_shards";
  private static final String ALL_SUCCEEDED_TIP = "response_policy:all_succeeded";
  private static final Reply ENGINE = Reply.bulk("LUA");

  /** Far above the payload size of the maximum set of libraries. */
  private static final int MAX_PAYLOAD_BYTES = 2 * MetadataLimits.MAX_LIBRARY_BYTES;

  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.node("FUNCTION LOAD [REPLACE] function-code")
              .since("7.0.0")
              .summary("Loads a function library on every shard.")
              .complexity("O(N) where N is the size in bytes of all libraries")
              .level(FeatureLevel.SCRIPTS)
              .flags(NOSCRIPT, WRITE, DENYOOM)
              .tips(ALL_SHARDS_TIP, ALL_SUCCEEDED_TIP),
          CommandSpec.node("FUNCTION DELETE library-name")
              .since("7.0.0")
              .summary("Deletes a library and its functions.")
              .complexity("O(N) where N is the size in bytes of all libraries")
              .level(FeatureLevel.SCRIPTS)
              .flags(NOSCRIPT, WRITE)
              .tips(ALL_SHARDS_TIP, ALL_SUCCEEDED_TIP),
          CommandSpec.node("FUNCTION FLUSH [ASYNC | SYNC]")
              .since("7.0.0")
              .summary("Deletes all libraries.")
              .complexity("O(N) where N is the number of libraries")
              .flags(NOSCRIPT, WRITE)
              .tips(ALL_SHARDS_TIP, ALL_SUCCEEDED_TIP),
          CommandSpec.node("FUNCTION RESTORE serialized-value [FLUSH | APPEND | REPLACE]")
              .since("7.0.0")
              .summary("Restores libraries from a FUNCTION DUMP payload.")
              .complexity("O(N) where N is the size in bytes of all libraries")
              .level(FeatureLevel.SCRIPTS)
              .flags(NOSCRIPT, WRITE, DENYOOM)
              .tips(ALL_SHARDS_TIP, ALL_SUCCEEDED_TIP),
          CommandSpec.node("FUNCTION DUMP")
              .since("7.0.0")
              .summary("Returns all libraries as a serialized payload.")
              .complexity("O(N) where N is the size in bytes of all libraries")
              .flags(NOSCRIPT),
          CommandSpec.node("FUNCTION LIST [LIBRARYNAME library-name-pattern] [WITHCODE]")
              .since("7.0.0")
              .summary("Lists the libraries and their functions.")
              .complexity("O(N) where N is the number of functions")
              .flags(NOSCRIPT)
              .tips("nondeterministic_output_order"),
          CommandSpec.node("FUNCTION STATS")
              .since("7.0.0")
              .summary("Counts libraries and functions.")
              .complexity("O(1)")
              .flags(NOSCRIPT, ALLOW_BUSY)
              .tips("nondeterministic_output", ALL_SHARDS_TIP, "response_policy:special"),
          CommandSpec.fixed(
                  "FUNCTION KILL", Reply.error("NOTBUSY No scripts in execution right now."))
              .since("7.0.0")
              .summary(
                  "Not supported: a function stops at its execution limits, at the same point on"
                      + " all replicas.")
              .complexity("O(1)")
              .flags(NOSCRIPT, ALLOW_BUSY)
              .tips(ALL_SHARDS_TIP, "response_policy:one_succeeded"),
          CommandSpec.node("FUNCTION HELP")
              .since("7.0.0")
              .summary("Lists the subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE));

  static final List<CommandSpec> CONTAINERS =
      List.of(
          CommandSpec.container("FUNCTION")
              .since("7.0.0")
              .summary("A container for function commands.")
              .complexity("Depends on subcommand."));

  private final ClusterLibraries libraries;

  FunctionCommands(ClusterLibraries libraries) {
    this.libraries = libraries;
  }

  void bind(Bindings bindings) {
    for (String change : List.of("load", "delete", "flush", "restore")) {
      bindings.inEntry("function|" + change, EntryCommand.thenOnNode(EntryCommand.UNCHANGED));
    }
    ClusterAccess cluster = libraries.cluster();
    MetadataCommand.bind(bindings, "function|load", cluster, change(this::load));
    MetadataCommand.bind(bindings, "function|restore", cluster, change(this::restore));
    MetadataCommand.bindDeletion(bindings, "function|delete", cluster, change(this::delete));
    MetadataCommand.bindDeletion(
        bindings, "function|flush", cluster, change((target, argv, plain) -> flush(target, argv)));
    bindings
        .run("function|dump", new ClusterWideCommand(Target.NODE, argv -> dump()))
        .run("function|list", new ClusterWideCommand(Target.NODE, this::list))
        .run("function|stats", new ClusterWideCommand(Target.NODE, argv -> stats()));
  }

  /** A change of these libraries, which also receives whether the client uses the plain port. */
  private interface Change {
    Reply apply(ClusterLibraries target, byte[][] argv, boolean plain);
  }

  private MetadataCommand.Change change(Change change) {
    return (session, request, database) ->
        cluster -> change.apply(libraries.of(cluster), request.arguments(), session.isPlain());
  }

  private Reply load(ClusterLibraries target, byte[][] argv, boolean plain) {
    int last = argv.length - 1;
    for (int i = 2; i < last; i++) {
      if (!Ascii.equalsIgnoreCase(argv[i], "REPLACE")) {
        return Reply.error("ERR Unknown option given: " + Ascii.text(argv[i]));
      }
    }
    List<String> names =
        target.load(
            () -> portable(compile(List.of(argv[last])), target.featureLevel()),
            last > 2 ? Policy.REPLACE : Policy.APPEND,
            plain,
            name -> "ERR Library '" + name + "' already exists");
    return Reply.bulk(names.getFirst());
  }

  private Reply delete(ClusterLibraries target, byte[][] argv, boolean plain) {
    target.delete(Ascii.text(argv[2]), plain);
    return Reply.OK;
  }

  private Reply flush(ClusterLibraries target, byte[][] argv) {
    if (argv.length > 3) {
      return tooManyArguments(argv);
    }
    if (!isValidFlush(argv)) {
      return Reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    }
    target.flush();
    return Reply.OK;
  }

  /** Whether the arguments are valid for a FLUSH subcommand. */
  static boolean isValidFlush(byte[][] argv) {
    return argv.length == 2
        || (argv.length == 3
            && (Ascii.equalsIgnoreCase(argv[2], "ASYNC")
                || Ascii.equalsIgnoreCase(argv[2], "SYNC")));
  }

  private Reply restore(ClusterLibraries target, byte[][] argv, boolean plain) {
    if (argv.length > 4) {
      return tooManyArguments(argv);
    }
    Policy policy = argv.length == 3 ? Policy.APPEND : policy(argv[3]);
    target.load(
        () -> compile(texts(argv[2])),
        policy,
        plain,
        name -> "ERR Library " + name + " already exists");
    return Reply.OK;
  }

  private static List<FunctionLibrary> compile(List<byte[]> texts) {
    if (texts.stream().anyMatch(ScriptTextLimit::isTooLong)) {
      throw CommandException.ofLimit(ScriptTextLimit.TOO_LONG);
    }
    return ClusterLibraries.compile(texts);
  }

  private static List<FunctionLibrary> portable(List<FunctionLibrary> libraries, int level) {
    return Computation.call(() -> {
      libraries.forEach(each -> each.requirePortable(level));
      return libraries;
    });
  }

  private static Policy policy(byte[] arg) {
    for (Policy policy : Policy.values()) {
      if (Ascii.equalsIgnoreCase(arg, policy.name())) {
        return policy;
      }
    }
    throw new CommandException(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }

  private List<byte[]> texts(byte[] payload) {
    if (payload.length > MAX_PAYLOAD_BYTES) {
      throw CommandException.ofLimit(
          "ERR the payload is longer than " + MAX_PAYLOAD_BYTES + " bytes");
    }
    if (!FeatureLevel.acceptsLibraryFooter(libraries.featureLevel(), payload)) {
      throw new CommandException("ERR DUMP payload version or checksum are wrong");
    }
    try {
      return ClusterLibraries.sourcesOf(payload);
    } catch (CorruptException e) {
      throw new CommandException("ERR " + e.getMessage());
    }
  }

  private static Reply tooManyArguments(byte[][] argv) {
    return Reply.error(
        "ERR unknown subcommand or wrong number of arguments for '"
            + Ascii.text(argv[1])
            + "'. Try FUNCTION HELP.");
  }

  private Reply dump() {
    return Reply.bulk(
        DumpPayload.ofLibraries(
            libraries.read().all().stream().map(library -> library.text().toByteArray()).toList()));
  }

  private Reply list(byte[][] argv) {
    return GlobMatchBudget.run(budget -> list(argv, budget));
  }

  private Reply list(byte[][] argv, GlobMatchBudget budget) {
    boolean withCode = false;
    Glob names = null;
    for (int i = 2; i < argv.length; i++) {
      if (!withCode && Ascii.equalsIgnoreCase(argv[i], "WITHCODE")) {
        withCode = true;
      } else if (names == null && Ascii.equalsIgnoreCase(argv[i], "LIBRARYNAME")) {
        if (++i == argv.length) {
          return Reply.error("ERR library name argument was not given");
        }
        names = new Glob(argv[i], true);
      } else {
        return Reply.error("ERR Unknown argument " + Ascii.text(argv[i]));
      }
    }
    List<Reply> listed = new ArrayList<>();
    for (FunctionLibrary library : libraries.read().all()) {
      if (names == null || budget.matches(names, Ascii.bytes(library.name()))) {
        listed.add(describe(library, withCode));
      }
    }
    return Reply.array(listed);
  }

  private static Reply describe(FunctionLibrary library, boolean withCode) {
    List<Reply> fields = new ArrayList<>();
    Collections.addAll(fields, Reply.bulk("library_name"), Reply.bulk(library.name()));
    Collections.addAll(fields, Reply.bulk("engine"), ENGINE);
    Collections.addAll(
        fields,
        Reply.bulk("functions"),
        Reply.array(library.functions().stream().map(FunctionCommands::describe).toList()));
    if (withCode) {
      Collections.addAll(
          fields, Reply.bulk("library_code"), Reply.bulk(library.text().toByteArray()));
    }
    return new Reply.Map(fields);
  }

  private static Reply describe(RegisteredFunction function) {
    String description = function.description();
    return map(
        Reply.bulk("name"),
        Reply.bulk(function.name()),
        Reply.bulk("description"),
        description == null ? Reply.NIL : Reply.bulk(Ascii.bytes(description)),
        Reply.bulk("flags"),
        new Reply.Set(
            function.flags().stream().map(flag -> new Reply.Simple(flag.flagName())).toList()));
  }

  private Reply stats() {
    LibrarySet set = libraries.read();
    Reply counts =
        map(
            Reply.bulk("libraries_count"),
            Reply.integer(set.all().size()),
            Reply.bulk("functions_count"),
            Reply.integer(set.functionCount()));
    return map(Reply.bulk("running_script"), Reply.NIL, Reply.bulk("engines"), map(ENGINE, counts));
  }

  private static Reply map(Reply... keysAndValues) {
    return new Reply.Map(List.of(keysAndValues));
  }
}
