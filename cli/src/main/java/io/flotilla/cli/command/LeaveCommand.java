package io.flotilla.cli.command;

import static io.flotilla.cli.command.FollowCommand.RPC_TIMEOUT;
import static io.flotilla.cli.command.FollowCommand.badOptions;
import static io.flotilla.cli.command.SourceOptions.orVariable;
import static io.flotilla.cli.command.SourceOptions.readPassword;
import static io.flotilla.cli.command.SourceOptions.resolve;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.follow.Leave;
import io.flotilla.cli.follow.LeaveOptions;
import io.flotilla.cli.follow.LeaveReports;
import io.flotilla.cli.follow.RedisTakeover;
import io.flotilla.cli.redis.Connector;
import io.flotilla.cli.redis.RedisUrl;
import io.flotilla.cli.redis.SentinelOptions;
import io.flotilla.cli.redis.SourceTls;
import io.flotilla.proto.follow.LeaveReport;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code flotilla leave}: holds the options of a {@link Leave}. */
@Command(
    name = "leave",
    description = {
      "Move the data to a Redis or Valkey server, and make the cluster read-only.",
      "Attaches the target as a replica, compares the keys, stops writes, waits for the last one, and promotes the target. Can be repeated.",
      "Exits with 0 once the target accepts writes, 1 if a check fails, 5 if keys differ, or 11 if it stopped partway."
    })
public final class LeaveCommand extends ClusterCommand {
  private static final String ROLE = "target";

  @Parameters(
      index = "0",
      paramLabel = "URL",
      description =
          "The target, not in cluster mode: HOST:PORT, redis://HOST:PORT, or rediss://HOST:PORT for TLS.")
  private String url = "";

  @Option(names = "--check", description = "Only check that the target can hold the data.")
  private boolean checkOnly;

  @Option(
      names = "--standby",
      description =
          "Only attach the target, as a replica that neither another cluster nor this one after a takeover can overwrite.")
  private boolean standby;

  @Option(
      names = "--take-over",
      description =
          "Promote a standby while the cluster is unreachable. It may lack the last writes.")
  private boolean takeOver;

  @Option(
      names = "--undo",
      description = "Make the target a replica again, and accept writes in the cluster.")
  private boolean undo;

  @Option(
      names = "--replace",
      description =
          "Erase the target's own data. With --undo, discard what it has received since its promotion.")
  private boolean replace;

  @Option(
      names = "--accept",
      paramLabel = "FINDING",
      split = COMMA,
      splitSynopsisLabel = ",",
      description = "Proceed despite these blocking findings, which --check names.")
  private List<String> accepted = new ArrayList<>();

  @Option(
      names = "--confirm",
      description = "After the comparison, stop writes only when you type yes.")
  private boolean confirm;

  @Option(
      names = "--confirm-command",
      paramLabel = "COMMAND",
      description =
          "After the comparison, run this shell command, and stop writes if it exits with 0.")
  private @Nullable String confirmCommand;

  @Option(
      names = "--max-pause",
      paramLabel = "TIME",
      description =
          "Accept writes again if the target has not confirmed the last one this long after stopping them. Default: 5s.")
  private Duration maxPause = Duration.ofSeconds(5);

  @Option(
      names = "--master",
      paramLabel = "HOST:PORT",
      description =
          "The address at which the target reaches a node's plain port. Default: one that a node advertises.")
  private @Nullable HostPort master;

  @Option(
      names = "--master-user",
      paramLabel = "NAME",
      description = "The cluster's ACL user as which the target replicates. Sets its masteruser.")
  private String masterUser = "";

  @Option(
      names = "--master-password-file",
      paramLabel = "FILE",
      description =
          "File with that user's password. Sets the target's masterauth. Default: FLOTILLA_MASTER_PASSWORD.")
  private @Nullable Path masterPasswordFile;

  @Option(
      names = "--master-tls",
      description =
          "The plain port uses TLS. Sets the target's tls-replication; its tls-ca-cert-file must verify the node.")
  private boolean masterTls;

  @Option(
      names = "--target-user",
      paramLabel = "NAME",
      description =
          "ACL user at the target. Default: the user in the URL, or FLOTILLA_TARGET_USER.")
  private @Nullable String user;

  @Option(
      names = "--target-password-file",
      paramLabel = "FILE",
      description =
          "File whose first line is the target's password. Default: the password in the URL, or FLOTILLA_TARGET_PASSWORD.")
  private @Nullable Path passwordFile;

  @Option(
      names = "--target-cacert",
      paramLabel = "FILE",
      description =
          "PEM file with the CA certificates that verify the target. Default: those of the JDK.")
  private @Nullable Path authorities;

  @Option(
      names = "--target-cert",
      paramLabel = "FILE",
      description = "PEM file with a client certificate, if the target requires one.")
  private @Nullable Path certificate;

  @Option(
      names = "--target-key",
      paramLabel = "FILE",
      description = "PEM file with the key of --target-cert. Default: the certificate's file.")
  private @Nullable Path key;

  public LeaveCommand(CliContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    long modes = Stream.of(checkOnly, standby, takeOver, undo).filter(given -> given).count();
    if (modes > 1) {
      throw badOptions("Give only one of --check, --standby, --take-over and --undo.");
    }
    if (modes > 0 && (confirm || confirmCommand != null)) {
      throw badOptions("--check, --standby, --take-over and --undo take no confirmation.");
    }
    if (!LeaveOptions.ACCEPTABLE.containsAll(accepted)) {
      throw badOptions("--accept takes " + String.join(", ", LeaveOptions.ACCEPTABLE) + ".");
    }
    String masterPassword =
        password(masterPasswordFile, "--master-password-file", "", "FLOTILLA_MASTER_PASSWORD");
    if (!masterUser.isEmpty() && masterPassword.isEmpty()) {
      throw badOptions("--master-user needs --master-password-file or FLOTILLA_MASTER_PASSWORD.");
    }
    LeaveOptions options =
        new LeaveOptions(
            new LeaveOptions.Link(master, masterUser, masterPassword, masterTls),
            replace,
            Set.copyOf(accepted),
            maxPause,
            FollowCommand.confirmation(context, confirm, confirmCommand));
    LeaveReport report =
        takeOver
            ? RedisTakeover.run(connector(), () -> connection.open(context, RPC_TIMEOUT), options)
            : leave(options);
    ViewCommands.show(context, output, report, views -> LeaveReports.format(report));
    return (report.getBlockersCount() > 0 ? ExitCode.REFUSED : ExitCode.OK).number();
  }

  private LeaveReport leave(LeaveOptions options) {
    try (Leave leave =
        new Leave(
            context,
            connector(),
            () -> connection.open(context, RPC_TIMEOUT),
            node -> connection.open(context, node, RPC_TIMEOUT),
            options)) {
      return undo ? leave.undo() : standby ? leave.keepStandby() : leave.run(checkOnly);
    }
  }

  private Connector connector() {
    RedisUrl given = RedisUrl.parse(url, ROLE);
    if (given.database() != 0) {
      throw badOptions("The target receives all databases: remove the database from the URL.");
    }
    if (!given.tls() && (authorities != null || certificate != null)) {
      throw badOptions("--target-cacert and --target-cert need a rediss:// URL.");
    }
    if (key != null && certificate == null) {
      throw badOptions("--target-key needs --target-cert.");
    }
    Path base = context.workingDirectory();
    return new Connector(
        new RedisUrl(
            given.address(),
            given.tls(),
            user != null ? user : orVariable(given.user(), context, "FLOTILLA_TARGET_USER"),
            password(
                passwordFile,
                "--target-password-file",
                given.password(),
                "FLOTILLA_TARGET_PASSWORD")),
        given.tls()
            ? SourceTls.sockets(
                ROLE, resolve(base, authorities), resolve(base, certificate), resolve(base, key))
            : null,
        new SentinelOptions("", ""),
        ROLE);
  }

  private String password(@Nullable Path file, String option, String inUrl, String variable) {
    return file == null
        ? orVariable(inUrl, context, variable)
        : readPassword(context.workingDirectory().resolve(file), option);
  }
}
