package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.transactions.DiscardTransactionRequest;
import io.flotilla.proto.transactions.DiscardTransactionResponse;
import io.flotilla.proto.transactions.ListTransactionsRequest;
import io.flotilla.proto.transactions.OpenTransaction;
import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.proto.transactions.TransactionsGrpc;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code flotilla transactions} against a fake node. */
final class TransactionCommandsTest {
  private static final String ENDPOINT = "node:7300";

  private final InProcessNetwork network = new InProcessNetwork();
  private final List<String> discarded = new CopyOnWriteArrayList<>();
  @TempDir private Path directory = Path.of("");

  private final class FakeTransactions extends TransactionsGrpc.TransactionsImplBase {
    @Override
    public void list(ListTransactionsRequest request, StreamObserver<TransactionReport> to) {
      TransactionReport.Builder report =
          TransactionReport.newBuilder()
              .setCommits(120)
              .setRetries(7)
              .setResolutions(1)
              .addUnreachableNodes("n3");
      report
          .addShardsBuilder()
          .setCommitRecords(1)
          .addTransactionsBuilder()
          .setId("ab-4-9")
          .setHomeShard(0)
          .setAgeMillis(240)
          .setState(OpenTransaction.State.STATE_COMMITTED);
      report
          .addShardsBuilder()
          .setNumber(1)
          .setOpen(3)
          .setOldestLockMillis(250)
          .addTransactionsBuilder()
          .setId("ab-4-9")
          .setHomeShard(0)
          .setState(OpenTransaction.State.STATE_LOCKED)
          .setKeys(2)
          .setAgeMillis(250);
      report.addShardsBuilder().setNumber(2).setUnknown(true);
      to.onNext(report.build());
      to.onCompleted();
    }

    @Override
    public void discard(
        DiscardTransactionRequest request, StreamObserver<DiscardTransactionResponse> to) {
      discarded.add(request.getId());
      to.onNext(DiscardTransactionResponse.newBuilder().setId(request.getId()).build());
      to.onCompleted();
    }
  }

  @BeforeEach
  void serve() throws IOException {
    network.serve(ENDPOINT, List.of(new FakeAdmin(), new FakeTransactions()));
  }

  @AfterEach
  void close() {
    network.close();
  }

  private String run(int exitCode, String line) {
    return network.run(ENDPOINT, directory, exitCode, line);
  }

  @Test
  void tableShowsShardsCountsAndTransactions() {
    assertThat(run(0, "transactions"))
        .isEqualTo(
            """
            SHARD  OPEN  RECORDS     OLDEST
            0         0        1          -
            1         3        0     250 ms
            2         -        -  no leader

            Commits: 120. Retries: 7. Resolved without their coordinator: 1.
            These counts lack the nodes that did not respond: n3.

            ID      SHARD  HOME  STATE      KEYS     AGE
            ab-4-9  0      0     committed     -  240 ms
            ab-4-9  1      0     locked        2  250 ms
            (2 more are not listed)
            """);
  }

  @Test
  void jsonHasTheSameFigures() {
    assertThat(run(0, "transactions -o json"))
        .contains("\"commits\" : 120", "\"oldest_lock_millis\" : 250", "\"state\" : \"locked\"");
  }

  @Test
  void discardNeedsConfirmation() {
    assertThat(run(2, "transactions discard ab-4-9")).contains("breaks atomicity", "--yes");
    assertThat(discarded).isEmpty();

    assertThat(run(0, "transactions discard ab-4-9 --yes")).contains("check its keys");
    assertThat(discarded).containsExactly("ab-4-9");
  }
}
