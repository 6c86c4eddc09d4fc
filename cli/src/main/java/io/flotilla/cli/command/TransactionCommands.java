package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.TransactionViews;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.transactions.DiscardTransactionRequest;
import io.flotilla.proto.transactions.DiscardTransactionResponse;
import io.flotilla.proto.transactions.ListTransactionsRequest;
import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.proto.transactions.TransactionsGrpc;
import io.flotilla.proto.transactions.TransactionsGrpc.TransactionsBlockingStub;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Commands for transactions across shards. */
public final class TransactionCommands {
  private TransactionCommands() {}

  /** {@code flotilla transactions}. */
  @Command(
      name = "transactions",
      description = "List open transactions across shards, with the counts of commits and retries.")
  public static final class Show extends ClusterCommand {
    public Show(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        TransactionReport report =
            session.query(admin -> stub(admin).list(ListTransactionsRequest.getDefaultInstance()));
        ViewCommands.show(
            context,
            output,
            report,
            views -> TransactionViews.render(report, output.terminal(context)));
        return ExitCode.OK.number();
      }
    }
  }

  /** {@code flotilla transactions discard}. */
  @Command(
      name = "discard",
      description = {
        "Drop a transaction whose commit halts a shard's replicas, and unlock its keys.",
        "This breaks atomicity: the shards that have applied its writes keep them, and the others never will."
      })
  public static final class Discard extends ClusterCommand {
    @Parameters(
        index = "0",
        paramLabel = "ID",
        description = "Transaction ID, as shown by `flotilla transactions`.")
    private String id = "";

    @Option(names = "--yes", description = "Confirm that the transaction may be applied in part.")
    private boolean confirmed;

    public Discard(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      if (!confirmed) {
        throw new CliException(
            ExitCode.USAGE,
            "unconfirmed",
            "Discarding a transaction breaks atomicity: it can stay applied on some shards and be"
                + " lost on the others. Nothing was changed. To proceed, add --yes.");
      }
      DiscardTransactionRequest request = DiscardTransactionRequest.newBuilder().setId(id).build();
      try (AdminSession session = connection.open(context)) {
        DiscardTransactionResponse discarded =
            session.change(admin -> stub(admin).discard(request));
        ViewCommands.show(
            context,
            output,
            discarded,
            views ->
                "Discarded transaction "
                    + discarded.getId()
                    + ". Its writes may be applied on only some shards, so check its keys.\n");
        return ExitCode.OK.number();
      }
    }
  }

  private static TransactionsBlockingStub stub(AdminBlockingStub admin) {
    return TransactionsGrpc.newBlockingStub(admin.getChannel())
        .withDeadline(admin.getCallOptions().getDeadline());
  }
}
