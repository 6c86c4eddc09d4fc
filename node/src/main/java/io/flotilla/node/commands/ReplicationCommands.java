package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.NO_ASYNC_LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NO_MULTI;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.backup.RdbExport.Content;
import io.flotilla.node.clusterwide.ClusterWideCommand;
import io.flotilla.node.commands.ReplicaFeed.Handshake;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.CommandRunner.Ordering;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.proto.migration.ReplicaAnnouncement;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.regex.Pattern;

/**
 * REPLICAOF, and the master's side of the replication protocol. SYNC sends only an RDB file, unless
 * the client has introduced itself as a replica or has asked for an empty file.
 */
final class ReplicationCommands {
  static final List<CommandSpec> SPECS =
      List.of(
          spec(
                  "SYNC",
                  "1.0.0",
                  "Sends the cluster's keys as an RDB file, and to a replica also all later writes.")
              .complexity("O(N) where N is the number of keys")
              .flags(NO_ASYNC_LOADING, NO_MULTI),
          spec("PSYNC replicationid offset", "2.8.0", "Starts or continues a replication stream.")
              .level(FeatureLevel.REDIS_REPLICAS)
              .arity(-3)
              .complexity("O(N) where N is the number of keys")
              .flags(NO_ASYNC_LOADING, NO_MULTI),
          spec(
                  "REPLCONF [option value [option value ...]]",
                  "3.0.0",
                  "Sets the options of a later SYNC or PSYNC, or acknowledges an offset.")
              .flags(LOADING, STALE, ALLOW_BUSY),
          spec("REPLICAOF host port", "5.0.0", "With NO ONE, confirms that the server is a master.")
              .flags(STALE, NO_ASYNC_LOADING),
          spec("SLAVEOF host port", "1.0.0", "An older name of REPLICAOF.")
              .flags(STALE, NO_ASYNC_LOADING));

  /**
   * Each transfer pins a snapshot of every shard and buffers a few megabytes. Further ones wait.
   */
  private static final int MAX_TRANSFERS = 2;

  /** Enough for an election. */
  private static final Duration OFFSET_TIMEOUT = Duration.ofSeconds(5);

  private static final Reply NO_REPLICAS =
      Reply.error("ERR a Redis replica needs feature level 6; run 'flotilla upgrade finalize'");

  /** Any other announced host is ignored, because INFO, the log and metrics show it. */
  private static final Pattern HOST = Pattern.compile("[\\w.:%-]+");

  /** What a client has declared with REPLCONF. */
  private static final class Options implements SessionFeature {
    boolean isReplica;
    boolean fileOnly;
    boolean acceptsMarker;
    boolean acceptsNewId;
    boolean isValkey;
    long port;
    ReplicaAnnouncement announcement = ReplicaAnnouncement.parse("");
    Content content = Content.ALL;

    String address(String remote) {
      int colon = remote.lastIndexOf(':');
      String host = HOST.matcher(announcement.host()).matches() ? announcement.host() : "";
      return (host.isEmpty() ? remote.substring(0, colon) : host)
          + (port == 0 ? remote.substring(colon) : ":" + port);
    }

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

  static void bind(Bindings bindings, NodeInfo node) {
    Semaphore transfers = new Semaphore(MAX_TRANSFERS, true);
    bindings
        .run("sync", new Sync(node, transfers, false))
        .run("psync", new Sync(node, transfers, true))
        .inOrder(
            "replconf",
            (NodeCommand.Async) (session, argv, later) -> replconf(node, session, argv, later))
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

  private static void replconf(
      NodeInfo node, Session session, byte[][] argv, NodeCommand.ReplyCallback later) {
    if (argv.length == 3
        && Ascii.equalsIgnoreCase(argv[1], "STREAM-OFFSET")
        && session.featureIfUsed(ReplicaFeed.class) == null) {
      new ClusterWideCommand(CommandRunner.Target.NODE, any -> streamOffset(node, shown(argv[2])))
          .start(session, argv, later);
    } else {
      later.complete(configure(session, argv));
    }
  }

  /** Takes the place of INFO's master_repl_offset, because every stream has its own offsets. */
  private static Reply streamOffset(NodeInfo node, String replicationId) {
    try {
      return Reply.integer(
          node.redisReplicas().awaitOffset(replicationId, OFFSET_TIMEOUT).orElse(-1));
    } catch (IOException | InterruptedException e) {
      return Reply.error("TRYAGAIN " + e.getMessage());
    }
  }

  private static Reply configure(Session session, byte[][] argv) {
    if (argv.length % 2 == 0) {
      return RedisErrors.SYNTAX;
    }
    ReplicaFeed feed = session.featureIfUsed(ReplicaFeed.class);
    if (feed != null) {
      if (argv.length > 2 && Ascii.equalsIgnoreCase(argv[1], "ACK") && Integers.isStrict(argv[2])) {
        feed.acknowledge(Integers.parseStrict(argv[2]));
      }
      return Reply.OK; // It is not sent.
    }
    Options options = Options.of(session);
    try {
      for (int i = 1; i < argv.length; i += 2) {
        byte[] value = argv[i + 1];
        switch (CommandUtils.upper(argv[i])) {
          case "LISTENING-PORT" -> {
            options.port = integer(value);
            options.isReplica = true;
          }
          case "RDB-ONLY" -> options.fileOnly = flag(value);
          case "RDB-FILTER-ONLY" -> options.content = content(value);
          case "RDB-NO-COMPRESS", "RDB-NO-CHECKSUM" ->
              flag(value); // any reader accepts the usual file
          case "CAPA" -> {
            options.acceptsMarker |= Ascii.equalsIgnoreCase(value, "EOF");
            options.acceptsNewId |= Ascii.equalsIgnoreCase(value, "PSYNC2");
          }
          case "IP-ADDRESS" -> options.announcement = ReplicaAnnouncement.parse(shown(value));
          case "VERSION" -> options.isValkey = true; // Redis does not send it.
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

  /** The rule {@code -sync} keeps an administrator from reading all keys, so it covers PSYNC. */
  private static boolean isDeniedSync(Session session) {
    return session.context().registry().authenticator().permissions(session).selectors().stream()
        .map(selector -> List.of(selector.toString().split(" ", -1)))
        .anyMatch(rules -> rules.contains("-sync") && !rules.contains("+psync"));
  }

  private record Sync(NodeInfo node, Semaphore transfers, boolean isPsync)
      implements CommandRunner {
    @Override
    public void run(Session session, ClientRequest request) {
      Options options = Options.of(session);
      byte[][] argv = request.arguments();
      boolean streams =
          isPsync
              || (!options.fileOnly && (options.isReplica || options.content == Content.NOTHING));
      boolean canStream =
          session.context().router().table().view().featureLevel() >= FeatureLevel.REDIS_REPLICAS;
      if (isPsync && isDeniedSync(session)) {
        request.complete(
            Reply.error("NOPERM a user with the rule -sync needs +psync to run 'psync'"));
      } else if (isPsync && !Integers.isStrict(argv[2])) {
        request.complete(RedisErrors.NOT_AN_INTEGER);
      } else if (isPsync && argv.length > 3 && Ascii.equalsIgnoreCase(argv[3], "FAILOVER")) {
        request.complete(Reply.error("ERR PSYNC FAILOVER can't be sent to a master."));
      } else if (streams && canStream) {
        Handshake handshake =
            new Handshake(
                options.address(session.connection().remote()),
                options.isReplica,
                options.announcement,
                isPsync ? shown(argv[1]) : null,
                isPsync ? Integers.parseStrict(argv[2]) - 1 : 0,
                options.acceptsMarker,
                options.acceptsNewId,
                options.isValkey,
                options.fileOnly,
                options.content);
        session
            .feature(ReplicaFeed.class, unused -> new ReplicaFeed(session, handshake, transfers))
            .start(request, node.redisReplicas());
      } else if (streams && options.isReplica) {
        request.complete(NO_REPLICAS);
      } else {
        new RdbTransfer(session)
            .start(request, node.persistence().export(), options.content, transfers);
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
