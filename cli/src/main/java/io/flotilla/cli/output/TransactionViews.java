package io.flotilla.cli.output;

import io.flotilla.cli.client.Terminal;
import io.flotilla.proto.json.JsonMapping;
import io.flotilla.proto.transactions.OpenTransaction;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.proto.transactions.TransactionReport;
import java.util.Locale;

/** The text output of {@code flotilla transactions}. */
public final class TransactionViews {
  private TransactionViews() {}

  /** Renders the shards, the counters, and the listed transactions if there are any. */
  public static String render(TransactionReport report, Terminal terminal) {
    StringBuilder text = new StringBuilder(shards(report).render(terminal));
    text.append(
        String.format(
            Locale.ROOT,
            "\nCommits: %d. Retries: %d. Resolved without their coordinator: %d.\n",
            report.getCommits(),
            report.getRetries(),
            report.getResolutions()));
    if (report.getUnreachableNodesCount() > 0) {
      String nodes = TerminalText.line(String.join(", ", report.getUnreachableNodesList()));
      text.append("These counts lack the nodes that did not respond: ").append(nodes).append(".\n");
    }
    int listed = 0;
    int all = 0;
    for (ShardTransactions shard : report.getShardsList()) {
      listed += shard.getTransactionsCount();
      all += shard.getOpen() + shard.getCommitRecords();
    }
    if (listed > 0) {
      text.append('\n').append(transactions(report).render(terminal));
    }
    if (all > listed) {
      text.append('(').append(all - listed).append(" more are not listed)\n");
    }
    return text.toString();
  }

  private static Table shards(TransactionReport report) {
    Table table =
        new Table().column("SHARD", 0).number("OPEN", 0).number("RECORDS", 1).number("OLDEST", 0);
    for (ShardTransactions shard : report.getShardsList()) {
      if (shard.getUnknown()) {
        Table.Cell noLeader = new Table.Cell("no leader", CellStyle.BAD);
        table.row(shard.getNumber(), CellFormat.DASH, CellFormat.DASH, noLeader);
      } else {
        String oldest = shard.getOpen() == 0 ? CellFormat.DASH : age(shard.getOldestLockMillis());
        table.row(shard.getNumber(), shard.getOpen(), shard.getCommitRecords(), oldest);
      }
    }
    return table;
  }

  private static Table transactions(TransactionReport report) {
    Table table =
        new Table()
            .column("ID", 0)
            .column("SHARD", 0)
            .column("HOME", 1)
            .column("STATE", 0)
            .number("KEYS", 2)
            .number("AGE", 0);
    for (ShardTransactions shard : report.getShardsList()) {
      for (OpenTransaction each : shard.getTransactionsList()) {
        boolean locked = each.getState() == OpenTransaction.State.STATE_LOCKED;
        String keys = each.getWholeShard() ? "all" : Integer.toString(each.getKeys());
        table.row(
            each.getId(),
            shard.getNumber(),
            each.hasHomeShard() ? each.getHomeShard() : CellFormat.DASH,
            JsonMapping.enumName(each.getState().getValueDescriptor()),
            locked ? keys : CellFormat.DASH,
            age(each.getAgeMillis()));
      }
    }
    return table;
  }

  private static String age(long millis) {
    return millis < 1000 ? millis + " ms" : StepViews.time(millis);
  }
}
