package io.flotilla.chaos.workload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.check.Fifo;
import io.flotilla.chaos.check.Register;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.witness.Transcript;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.redis.RedisProcess;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the blocking, Pub/Sub, Lua and cross-shard workloads against a real Redis. One server
 * without faults is always correct, so any violation is a bug in the workload. Each workload must
 * also cover all its cases, or it would find nothing in a chaos run.
 */
@Tag("cluster")
final class WorkloadsAgainstRedisTest {
  private static final int STEPS = 150;

  @TempDir private Path directory = Path.of("");
  private @Nullable RedisProcess redis;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(RedisProcess.isInstalled(), "redis-server is not installed");
    redis = RedisProcess.start(directory);
  }

  @AfterEach
  void stop() {
    if (redis != null) {
      redis.close();
    }
  }

  /** Collects unexpected replies. */
  private static final class RecordingListener implements ClientWorker.CompletionListener {
    private final List<String> unexpected = new ArrayList<>();

    @Override
    public void completed(Completion<?> completion, long latencyNanos) {}

    @Override
    public synchronized void unexpected(String description) {
      unexpected.add(description);
    }
  }

  /**
   * Runs a workload and checks its history. The run is extended until {@code coverage} passes,
   * because the interleaving of the clients decides which cases occur.
   */
  private Workload run(String name, Consumer<Workload> coverage) throws Exception {
    long seed = TestSeed.get();
    AtomicInteger processes = new AtomicInteger();
    Workload workload = Objects.requireNonNull(Workloads.all().get(name)).apply("run", processes);
    assertThat(workload.name()).isEqualTo(name);
    if (workload instanceof CrossShardWorkload crossShard) {
      crossShard.spanShards();
    }
    RecordingListener listener = new RecordingListener();
    Map<Integer, ClientWorker> workers = new LinkedHashMap<>();
    for (int i = 0; i < workload.clients(3); i++) {
      Random random = new Random(seed + i);
      RawClient client = client(TestTimeouts.WAIT, random);
      workers.put(i, new ClientWorker(i, client, random, listener));
    }
    ClientWorker first = Objects.requireNonNull(workers.get(0));
    workload.setUp(first);
    // Run one step per worker first, so that subscribers exist before the publishers can finish.
    workers.values().forEach(workload::step);
    Awaitility.await(name + " covers its cases")
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .untilAsserted(() -> {
          runRound(workload, workers.values());
          coverage.accept(workload);
        });
    assertThat(workload.finish(first)).isTrue();
    workers.values().forEach(worker -> worker.client().close());
    assertThat(listener.unexpected).as("seed %d", seed).isEmpty();
    assertThat(workload.check()).as("seed %d", seed).isEmpty();
    assertThat(workload.operations())
        .as("seed %d", seed)
        .allMatch(each -> each.completion() instanceof Completion.Ok<?> || isWatchConflict(each));
    return workload;
  }

  private static boolean isWatchConflict(Operation<?, ?> operation) {
    return operation.completion().equals(new Completion.Fail<>(WatchedTransaction.MODIFIED));
  }

  private int port() {
    return Objects.requireNonNull(redis).port();
  }

  private RawClient client(Duration timeout, Random random) {
    return new RawClient(
        List.of(InetSocketAddress.createUnresolved("127.0.0.1", port())),
        timeout,
        random,
        new Transcript());
  }

  private static void runRound(Workload workload, Collection<ClientWorker> workers)
      throws InterruptedException, ExecutionException {
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      List<Future<?>> running = new ArrayList<>();
      for (ClientWorker worker : workers) {
        running.add(
            threads.submit(() -> {
              for (int step = 0; step < STEPS; step++) {
                workload.step(worker);
              }
            }));
      }
      for (Future<?> each : running) {
        each.get();
      }
    }
  }

  @Test
  void importWorkloadReportsMissingAndChangedKeys() {
    ImportWorkload workload = new ImportWorkload("run", new AtomicInteger());
    Random random = new Random(1);
    try (RawClient client = client(TestTimeouts.WAIT, random)) {
      client.send("MSET", "run:import:0:0", "run:import:0:0", "run:import:0:1", "changed");

      workload.read(new ClientWorker(0, client, random, new RecordingListener()), 0);
    }

    assertThat(workload.check())
        .singleElement()
        .asString()
        .contains("[run:import:0:1, run:import:0:2, ");
  }

  @Test
  void blockingPopsAreServedOrTimeOut() throws Exception {
    run("blpop", WorkloadsAgainstRedisTest::assertServedAndTimedOut);
  }

  private static void assertServedAndTimedOut(Workload workload) {
    List<Operation<Fifo.Action, Long>> all = ((QueueWorkload) workload).operations();
    assertThat(all)
        .as("a blocked pop was served by a later push")
        .anyMatch(pop ->
            pop.action() instanceof Fifo.Pop
                && pop.completion() instanceof Completion.Ok<Long> got
                && all.stream()
                    .anyMatch(push ->
                        push.action() instanceof Fifo.Push pushed
                            && pushed.value() == got.result()
                            && push.invokedNanos() > pop.invokedNanos()));
    assertThat(all)
        .as("a blocked pop timed out")
        .anyMatch(pop ->
            pop.action() instanceof Fifo.Pop
                && pop.completion().equals(new Completion.Ok<>(Fifo.NOTHING)));
  }

  @ParameterizedTest
  @ValueSource(strings = {"script", "function"})
  void scriptsCompareAndSet(String name) throws Exception {
    run(name, WorkloadsAgainstRedisTest::assertBothCompareAndSetResults);
  }

  private static void assertBothCompareAndSetResults(Workload workload) {
    List<Operation<Register.Action, Long>> all = ((RegisterWorkload) workload).operations();
    for (long result : new long[] {0, 1}) {
      assertThat(all)
          .as("a compare-and-set that returned %d", result)
          .anyMatch(each ->
              each.action() instanceof Register.CompareAndSet
                  && each.completion().equals(new Completion.Ok<>(result)));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"multi-key", "pipeline", "persist"})
  void modelsAgreeWithRedis(String name) throws Exception {
    assertThat(run(name, unused -> {}).operations()).hasSizeGreaterThan(STEPS);
  }

  @Test
  void appendsUnderWatchConflict() throws Exception {
    run(
        "append",
        workload ->
            assertThat(workload.operations()).anyMatch(WorkloadsAgainstRedisTest::isWatchConflict));
  }

  @Test
  void bankReportsABackupWithHalfOfATransfer() throws Exception {
    Workload bank = run("bank", unused -> {});
    try (RespConnection restored = RespConnection.open("127.0.0.1", port(), TestTimeouts.WAIT)) {
      assertThat(bank.checkBackup(restored, System.nanoTime())).isEmpty();

      restored.call("DECRBY", "run:bank:2:0", "1");

      assertThat(bank.checkBackup(restored, System.nanoTime()))
          .singleElement()
          .asString()
          .contains(BankWorkload.WRONG_TOTAL_IN_BACKUP, "run:bank:2");
    }
  }

  @Test
  void lockCheckReportsKeysThatCanBeReadButNotWritten() {
    List<String> keys = List.of("a", "b");
    try (RawClient patient = client(TestTimeouts.WAIT, new Random(1));
        RawClient impatient = client(Duration.ofMillis(100), new Random(1))) {
      assertThat(LockCheck.run(patient, keys, TestTimeouts.WAIT)).isEmpty();

      patient.send("CLIENT", "PAUSE", "600000", "WRITE");

      assertThat(LockCheck.run(impatient, keys, Duration.ZERO))
          .get()
          .asString()
          .contains(LockCheck.STILL_LOCKED, "[a, b]");
    }
  }

  @Test
  void messagesAreDeliveredOnce() throws Exception {
    Workload workload = run("pubsub", unused -> {});
    assertThat(workload.summary()).matches("([1-9]\\d*) of \\1 deliveries of [1-9]\\d* messages");
  }
}
