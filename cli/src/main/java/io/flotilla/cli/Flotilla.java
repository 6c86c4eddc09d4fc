package io.flotilla.cli;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.command.AclCommand;
import io.flotilla.cli.command.ArchiveCommand;
import io.flotilla.cli.command.ArchiveReadCommands;
import io.flotilla.cli.command.ArchiveWriteCommands;
import io.flotilla.cli.command.BackupCommand;
import io.flotilla.cli.command.CertCommand;
import io.flotilla.cli.command.ChangeCommands;
import io.flotilla.cli.command.CheckCommand;
import io.flotilla.cli.command.CompletionCommand;
import io.flotilla.cli.command.ConfigCommand;
import io.flotilla.cli.command.ConsoleCommand;
import io.flotilla.cli.command.DebugBundleCommand;
import io.flotilla.cli.command.DetachCopyCommand;
import io.flotilla.cli.command.DownCommand;
import io.flotilla.cli.command.FollowCommand;
import io.flotilla.cli.command.ImportCommand;
import io.flotilla.cli.command.InitCommand;
import io.flotilla.cli.command.LeaveCommand;
import io.flotilla.cli.command.MembershipCommand;
import io.flotilla.cli.command.MigrationCommand;
import io.flotilla.cli.command.NodeCommand;
import io.flotilla.cli.command.OperationCommands;
import io.flotilla.cli.command.PrepareCommand;
import io.flotilla.cli.command.ResetClocksCommand;
import io.flotilla.cli.command.RestartCommand;
import io.flotilla.cli.command.RestoreCommand;
import io.flotilla.cli.command.TopologyCommand;
import io.flotilla.cli.command.TrainCommand;
import io.flotilla.cli.command.TransactionCommands;
import io.flotilla.cli.command.UnsafeRecoverCommand;
import io.flotilla.cli.command.UpCommand;
import io.flotilla.cli.command.UpgradeCommand;
import io.flotilla.cli.command.ViewCommands;
import io.flotilla.cli.output.OutputOptions;
import io.flotilla.cli.output.TerminalText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.IVersionProvider;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.Spec;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * The root {@code flotilla} command, and the error handling shared by all subcommands.
 *
 * <p>Results go to standard output and everything else to standard error. With {@code --output
 * json}, failures are also JSON: {@code {"error": reason, "message": …, "exit_code": n}}.
 */
@Command(
    name = "flotilla",
    description =
        "Run and manage Flotilla, a Redis Cluster that never loses an acknowledged write.",
    synopsisSubcommandLabel = "COMMAND",
    exitCodeListHeading = "%nExit codes:%n",
    commandListHeading = "%nCommands:%n",
    footer = {
      "",
      "Connection and output options, such as --endpoint, may precede the command.",
      "Quick start:  flotilla up && redis-cli -c -p 7000 && flotilla down",
      "Run one node:  flotilla node --config FILE"
    },
    versionProvider = Flotilla.Version.class)
final class Flotilla implements Runnable {
  @Spec private CommandSpec spec = CommandSpec.create();

  private Flotilla() {}

  /** Builds the command line with all subcommands. */
  static CommandLine commandLine(CliContext context) {
    CommandLine line =
        new CommandLine(new Flotilla())
            .addSubcommand(new UpCommand(context))
            .addSubcommand(new DownCommand(context))
            .addSubcommand(new RestartCommand(context))
            .addSubcommand(new ViewCommands.StatusCommand(context))
            .addSubcommand(new CheckCommand(context))
            .addSubcommand(new ConsoleCommand(context))
            .addSubcommand(new ViewCommands.NodesCommand(context))
            .addSubcommand(new ViewCommands.ShardsCommand(context))
            .addSubcommand(
                new CommandLine(new ViewCommands.SlotsCommand(context))
                    .addSubcommand(new OperationCommands.MoveSlots(context)))
            .addSubcommand(
                new CommandLine(new OperationCommands.Show(context))
                    .addSubcommand(new OperationCommands.Cancel(context)))
            .addSubcommand(
                new CommandLine(new TransactionCommands.Show(context))
                    .addSubcommand(new TransactionCommands.Discard(context)))
            .addSubcommand(new ResetClocksCommand(context))
            .addSubcommand(new ChangeCommands.VerifyCommand(context))
            .addSubcommand(new ChangeCommands.TransferLeaderCommand(context))
            .addSubcommand(new ChangeCommands.SnapshotCommand(context))
            .addSubcommand(new BackupCommand(context))
            .addSubcommand(RestoreCommand.commandLine(context))
            .addSubcommand(
                new CommandLine(new ArchiveCommand())
                    .addSubcommand(new ArchiveWriteCommands.Start(context))
                    .addSubcommand(new ArchiveWriteCommands.Stop(context))
                    .addSubcommand(new ArchiveWriteCommands.Status(context))
                    .addSubcommand(new ArchiveWriteCommands.Sync(context))
                    .addSubcommand(new ArchiveReadCommands.ListContents(context))
                    .addSubcommand(new ArchiveReadCommands.Verify(context))
                    .addSubcommand(new ArchiveReadCommands.Export(context)))
            .addSubcommand(new ImportCommand(context))
            .addSubcommand(new FollowCommand(context))
            .addSubcommand(new LeaveCommand(context))
            .addSubcommand(
                new CommandLine(new MigrationCommand())
                    .addSubcommand(new MigrationCommand.TakeOver(context))
                    .addSubcommand(new MigrationCommand.Abandon(context)))
            .addSubcommand(
                new CommandLine(new ConfigCommand())
                    .addSubcommand(new ConfigCommand.Get(context))
                    .addSubcommand(new ConfigCommand.Set(context))
                    .addSubcommand(new ConfigCommand.Reset(context)))
            .addSubcommand(
                new CommandLine(new NodeCommand())
                    .addSubcommand(new NodeCommand.Show(context))
                    .addSubcommand(new TopologyCommand.AddNodes(context))
                    .addSubcommand(new TopologyCommand.RemoveNode(context))
                    .addSubcommand(new NodeCommand.Replace(context))
                    .addSubcommand(new MembershipCommand.Join(context))
                    .addSubcommand(new MembershipCommand.Trim(context))
                    .addSubcommand(new NodeCommand.Drain(context))
                    .addSubcommand(new NodeCommand.Undrain(context))
                    .addSubcommand(new NodeCommand.Stop(context)))
            .addSubcommand(
                new CommandLine(new TopologyCommand.Shard())
                    .addSubcommand(new TopologyCommand.AddShard(context))
                    .addSubcommand(new TopologyCommand.SplitShard(context))
                    .addSubcommand(new TopologyCommand.RemoveShard(context))
                    .addSubcommand(new TopologyCommand.MergeShard(context)))
            .addSubcommand(new TopologyCommand.Rebalance(context))
            .addSubcommand(
                new CommandLine(new UpgradeCommand())
                    .addSubcommand(new UpgradeCommand.Status(context))
                    .addSubcommand(new UpgradeCommand.Hold(context))
                    .addSubcommand(new UpgradeCommand.Finalize(context)))
            .addSubcommand(
                new CommandLine(new AclCommand()).addSubcommand(new AclCommand.Import(context)))
            .addSubcommand(
                new CommandLine(new CertCommand())
                    .addSubcommand(new CertCommand.CreateCa(context))
                    .addSubcommand(new CertCommand.CreateNode(context))
                    .addSubcommand(new CertCommand.CreateClient(context))
                    .addSubcommand(new CertCommand.ListCertificates(context)))
            .addSubcommand(new DebugBundleCommand(context))
            .addSubcommand(new PrepareCommand(context))
            .addSubcommand(new InitCommand(context))
            .addSubcommand(new UnsafeRecoverCommand(context))
            .addSubcommand(new DetachCopyCommand(context))
            .addSubcommand(new TrainCommand(context))
            .addSubcommand(new CompletionCommand(context))
            .addSubcommand(new CommandLine.HelpCommand());
    ValueConverters.registerAll(line, everyCommand(line));
    line.setAbbreviatedOptionsAllowed(false)
        .setOut(context.out())
        .setErr(context.err())
        .setColorScheme(
            CommandLine.Help.defaultColorScheme(
                context.terminal().colors() ? CommandLine.Help.Ansi.ON : CommandLine.Help.Ansi.OFF))
        .setParameterExceptionHandler((e, args) -> usageError(context, e, args))
        .setExecutionExceptionHandler((e, at, parsed) -> failure(context, e, parsed));
    if (context.terminal().width() > 0) {
      line.setUsageHelpWidth(Math.max(80, Math.min(140, context.terminal().width())));
    }
    everyCommand(line).forEach(Flotilla::addHelp);
    line.getCommandSpec().preprocessor(new LeadingOptions(sharedOptions(line)));
    line.getCommandSpec()
        .exitCodeOnInvalidInput(ExitCode.USAGE.number())
        .usageMessage()
        .exitCodeList(
            ExitCode.helpLines().stream()
                .map(l -> l.split(":", 2))
                .collect(
                    Collectors.toMap(p -> " " + p[0], p -> p[1], (a, b) -> a, LinkedHashMap::new)));
    return line;
  }

  /** Returns the command and all its subcommands, depth first. */
  static List<CommandLine> everyCommand(CommandLine line) {
    List<CommandLine> all = new ArrayList<>(List.of(line));
    for (CommandLine sub : line.getSubcommands().values()) {
      all.addAll(everyCommand(sub));
    }
    return all;
  }

  /** Returns the connection and output options. */
  private static List<OptionSpec> sharedOptions(CommandLine root) {
    return everyCommand(root).stream()
        .flatMap(command -> command.getCommandSpec().mixins().entrySet().stream())
        .filter(mixin -> List.of("connection", "output").contains(mixin.getKey()))
        .flatMap(mixin -> mixin.getValue().options().stream())
        .toList();
  }

  private static void addHelp(CommandLine line) {
    if (!(line.getCommand() instanceof CommandLine.HelpCommand)) {
      line.getCommandSpec().mixinStandardHelpOptions(true);
      line.getCommandSpec().versionProvider(new Version());
    }
  }

  @Override
  public void run() {
    throw new ParameterException(
        spec.commandLine(),
        "Missing command. Available commands: "
            + String.join(", ", spec.subcommands().keySet())
            + ".");
  }

  private static int usageError(CliContext context, ParameterException e, String[] args) {
    String message =
        withoutPasswords(Objects.requireNonNullElse(e.getMessage(), "Invalid command line"));
    if (wantsJson(args)) {
      context.err().println(json("usage", message, ExitCode.USAGE));
      context.err().flush();
      return ExitCode.USAGE.number();
    }
    context.err().println("flotilla: " + message);
    List<String> similar =
        e instanceof CommandLine.UnmatchedArgumentException unmatched
            ? unmatched.getSuggestions()
            : List.of();
    if (!similar.isEmpty()) {
      context.err().println("Did you mean " + String.join(" or ", similar) + "?");
    }
    context
        .err()
        .println(
            "Run `" + e.getCommandLine().getCommandSpec().qualifiedName() + " --help` for usage.");
    context.err().flush();
    return ExitCode.USAGE.number();
  }

  /** Usage errors quote arguments, which can be a URL or follow a guessed password option. */
  private static String withoutPasswords(String message) {
    return message
        .replaceAll("(?s)://.*@", "://***@")
        .replaceAll("(?is)([?&,]password=).*", "$1***")
        .replaceAll("(?s)('(?:-a|--[a-z-]*pass(?:word)?))(?:=|', ').*", "$1'");
  }

  private static int failure(CliContext context, Exception e, ParseResult parsed) {
    CliException failure =
        e instanceof CliException cliException
            ? cliException
            : new CliException(
                ExitCode.LOCAL_FAILURE,
                "internal",
                "Internal error: "
                    + e
                    + ". Report this as a bug, with this output and the file from"
                    + " `flotilla debug-bundle FILE`.",
                e);
    if (wantsJson(parsed)) {
      context.err().println(json(failure.reason(), failure.userMessage(), failure.exitCode()));
    } else {
      context.err().println("flotilla: " + TerminalText.lines(failure.userMessage()));
      if (!(e instanceof CliException)) {
        e.printStackTrace(context.err());
      }
    }
    context.err().flush();
    return failure.exitCode().number();
  }

  private static ObjectNode json(String reason, String message, ExitCode exitCode) {
    ObjectNode error = JsonNodeFactory.instance.objectNode();
    error.put("error", reason);
    error.put("message", message);
    error.put("exit_code", exitCode.number());
    return error;
  }

  /** Returns whether a command line that failed to parse appears to request JSON output. */
  private static boolean wantsJson(String[] args) {
    return String.join(" ", args).matches("(?i)(.* )?(-o|--output)[= ]?json( .*)?");
  }

  private static boolean wantsJson(ParseResult parsed) {
    ParseResult last = parsed;
    while (last.hasSubcommand()) {
      last = last.subcommand();
    }
    return last.matchedOptionValue("--output", OutputOptions.Format.TABLE)
        == OutputOptions.Format.JSON;
  }

  /** Provides the build version from the jar's manifest. */
  static final class Version implements IVersionProvider {
    @Override
    public String[] getVersion() {
      String version = Flotilla.class.getPackage().getImplementationVersion();
      String commit = System.getProperty("flotilla.commit"); // set by the launcher
      return new String[] {
        "flotilla "
            + (version == null ? "(development build)" : version)
            + (commit == null ? "" : " (" + commit + ")"),
        "Java " + Runtime.version() + " on " + System.getProperty("os.name")
      };
    }
  }
}
