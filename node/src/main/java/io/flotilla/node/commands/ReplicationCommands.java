package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.NO_ASYNC_LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NO_MULTI;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.backup.RdbExport;
import io.flotilla.node.backup.RdbExport.Content;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.CommandRunner.Ordering;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Semaphore;

/**
 * REPLICAOF, and the part of the replication protocol with which tools fetch an RDB file. No stream
 * of commands follows the file, so a server that introduces itself as a replica is rejected.
 */
final class ReplicationCommands {
  static final List<CommandSpec> SPECS =
      List.of(
          spec(
                  "SYNC",
                  "1.0.0",
                  "Sends the cluster's keys as an RDB file, and closes the connection.")
              .complexity("O(N) where N is the number of keys")
              .flags(NO_ASYNC_LOADING, NO_MULTI),
          spec(
                  "REPLCONF [option value [option value ...]]",
                  "3.0.0",
                  "Sets the options of a later SYNC.")
              .flags(LOADING, STALE, ALLOW_BUSY),
          spec("REPLICAOF host port", "5.0.0", "With NO ONE, confirms that the server is a master.")
              .flags(STALE, NO_ASYNC_LOADING),
          spec("SLAVEOF host port", "1.0.0", "An older name of REPLICAOF.")
              .flags(STALE, NO_ASYNC_LOADING));

  /**
   * Each transfer pins a snapshot of every shard and buffers a few megabytes. Further ones wait.
   */
  private static final int MAX_TRANSFERS = 2;

  private static final Reply NO_REPLICAS =
      Reply.error(
          "ERR Flotilla has no replication stream, so a Redis replica cannot follow it; to get an RDB file, run 'redis-cli --rdb FILE'");

  /** What a client has declared with REPLCONF. */
  private static final class Options implements SessionFeature {
    boolean isReplica;
    boolean fileOnly;
    Content content = Content.ALL;

    static Options of(Session session) {
      return session.feature(Options.class, unused -> new Options());
    }
  }

  private ReplicationCommands() {}

  private static CommandSpec spec(String syntax, String since, String summary) {
    return CommandSpec.node(syntax)
        .level(FeatureLevel.OPERATOR_TOOLS)
        .since(since)
        .summary(summary)
        .complexity("O(1)")
        .flags(ADMIN, NOSCRIPT);
  }

  static void bind(Bindings bindings, RdbExport export) {
    bindings
        .run("sync", new Sync(export, new Semaphore(MAX_TRANSFERS, true)))
        .inOrder("replconf", CommandUtils.prompt(ReplicationCommands::configure))
        .inOrder("replicaof", CommandUtils.prompt(ReplicationCommands::replicaOf))
        .inOrder("slaveof", CommandUtils.prompt(ReplicationCommands::replicaOf));
  }

  private static Reply replicaOf(Session session, byte[][] argv) {
    if (!session.isPlain()) {
      return Reply.error("ERR REPLICAOF not allowed in cluster mode.");
    }
    if (Ascii.equalsIgnoreCase(argv[1], "NO") && Ascii.equalsIgnoreCase(argv[2], "ONE")) {
      return Reply.OK;
    }
    Long port = CommandUtils.integer(argv[2]);
    return Reply.error(
        port == null || port < 0 || port > 65_535
            ? "ERR Invalid master port"
            : "ERR REPLICAOF is not supported on Flotilla: to copy a running server, see 'flotilla follow'");
  }

  private static Reply configure(Session session, byte[][] argv) {
    if (argv.length % 2 == 0) {
      return RedisErrors.SYNTAX;
    }
    Options options = Options.of(session);
    try {
      for (int i = 1; i < argv.length; i += 2) {
        byte[] value = argv[i + 1];
        switch (CommandUtils.upper(argv[i])) {
          case "LISTENING-PORT" -> {
            integer(value);
            options.isReplica = true;
          }
          case "RDB-ONLY" -> options.fileOnly = flag(value);
          case "RDB-FILTER-ONLY" -> options.content = content(value);
          case "RDB-NO-COMPRESS", "RDB-NO-CHECKSUM" ->
              flag(value); // any reader accepts the usual file
          case "CAPA", "IP-ADDRESS" -> {}
          default ->
              throw new CommandException("ERR Unrecognized REPLCONF option: " + shown(argv[i]));
        }
      }
      return Reply.OK;
    } catch (CommandException e) {
      return e.reply();
    }
  }

  private static long integer(byte[] value) {
    if (!Integers.isStrict(value)) {
      throw new CommandException(RedisErrors.NOT_AN_INTEGER);
    }
    return Integers.parseStrict(value);
  }

  private static boolean flag(byte[] value) {
    long number = integer(value);
    if (number != 0 && number != 1) {
      throw new CommandException("ERR value is out of range, value must between 0 and 1");
    }
    return number == 1;
  }

  private static Content content(byte[] filter) {
    if (filter.length > 0 && !Ascii.equalsIgnoreCase(filter, "FUNCTIONS")) {
      throw new CommandException("ERR Unsupported rdb-filter-only option: " + shown(filter));
    }
    return filter.length == 0 ? Content.NOTHING : Content.FUNCTIONS;
  }

  private static String shown(byte[] argument) {
    return Ascii.text(Arrays.copyOf(argument, Math.min(argument.length, 128)));
  }

  private record Sync(RdbExport export, Semaphore transfers) implements CommandRunner {
    @Override
    public void run(Session session, ClientRequest request) {
      Options options = Options.of(session);
      if (options.isReplica && !options.fileOnly) {
        request.complete(NO_REPLICAS);
      } else {
        new RdbTransfer(session, request).start(export, options.content, transfers);
      }
    }

    @Override
    public Target target() {
      return Target.NODE;
    }

    @Override
    public Ordering ordering() {
      return Ordering.IN_ORDER;
    }
  }
}
