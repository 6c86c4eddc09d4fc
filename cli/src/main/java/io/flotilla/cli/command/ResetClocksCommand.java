package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.clocks.ResetClocksRequest;
import io.flotilla.proto.clocks.ResetClocksResponse;
import io.flotilla.proto.clocks.ShardClock;
import io.flotilla.proto.clocks.ShardClocksGrpc;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;

/** {@code flotilla reset-clocks}. */
@Command(
    name = "reset-clocks",
    description = {
      "Set the clock of each shard that is more than 5 s off to the cluster's time.",
      "Correct the hosts' clocks first. Expired keys stay expired, and the others keep their expiration times."
    })
public final class ResetClocksCommand extends ClusterCommand {
  public ResetClocksCommand(CliContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    try (AdminSession session = connection.open(context)) {
      ResetClocksResponse response =
          session.change(admin ->
              ShardClocksGrpc.newBlockingStub(admin.getChannel())
                  .withDeadline(admin.getCallOptions().getDeadline())
                  .reset(ResetClocksRequest.getDefaultInstance()));
      ViewCommands.show(context, output, response, views -> render(response));
      return ExitCode.OK.number();
    }
  }

  private static String render(ResetClocksResponse response) {
    String lines =
        response.getShardsList().stream()
            .filter(ShardClock::getReset)
            .map(ResetClocksCommand::line)
            .collect(Collectors.joining());
    return lines.isEmpty() ? "No shard's clock is off. Nothing was changed.\n" : lines;
  }

  private static String line(ShardClock shard) {
    long seconds = Math.round(Math.abs(shard.getAheadMillis()) / 1000.0);
    return (shard.getAheadMillis() > 0
            ? "Set the clock of shard %d back by %d s. The TTLs of its keys are that much longer.\n"
            : "Set the clock of shard %d forward by %d s. The TTLs of its keys are that much shorter.\n")
        .formatted(shard.getNumber(), seconds);
  }
}
