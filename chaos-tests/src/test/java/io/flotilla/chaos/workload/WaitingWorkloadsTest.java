package io.flotilla.chaos.workload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.check.Fifo;
import io.flotilla.chaos.check.Register;
import io.flotilla.chaos.cluster.RedisServer;
import io.flotilla.chaos.history.Ending;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.witness.Transcript;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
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
 * The workloads that wait, listen or run Lua, against a real Redis: one server without faults keeps
 * every promise, so whatever they find is their own fault. And they must do all that they are for,
 * or they will find nothing in a chaos run.
 */
@Tag("cluster")
final class WaitingWorkloadsTest {
  private static final int STEPS = 150;

  @TempDir private Path directory = Path.of("");
  private @Nullable RedisServer redis;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(RedisServer.isInstalled(), "redis-server is not installed");
    redis = RedisServer.start(directory, "--save", "", "--appendonly", "no");
  }

  @AfterEach
  void end() {
    if (redis != null) {
      redis.close();
    }
  }

  /** Counts, and keeps what no client should ever see. */
  private static final class Tally implements Actor.Tally {
    private final List<String> unexpected = new ArrayList<>();

    @Override
    public void ended(Ending<?> ending, long tookNanos) {}

    @Override
    public synchronized void unexpected(String what) {
      unexpected.add(what);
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
    Tally tally = new Tally();
    Map<Integer, Actor> actors = new LinkedHashMap<>();
    for (int i = 0; i < workload.clients(3); i++) {
      Random random = new Random(seed + i);
      RawClient client =
          new RawClient(
              List.of(Objects.requireNonNull(redis).address()),
              TestTimeouts.WAIT,
              random,
              new Transcript());
      actors.put(i, new Actor(i, client, random, tally));
    }
    Actor first = Objects.requireNonNull(actors.get(0));
    workload.begin(first);
    // One step each in turn, so that subscribers exist before the publishers can finish.
    actors.values().forEach(workload::step);
    Awaitility.await(name + " covers its cases")
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .untilAsserted(() -> {
          runRound(workload, actors.values());
          coverage.accept(workload);
        });
    assertThat(workload.finish(first)).isTrue();
    actors.values().forEach(actor -> actor.client().close());
    assertThat(tally.unexpected).as("seed %d", seed).isEmpty();
    assertThat(workload.judge()).as("seed %d", seed).isEmpty();
    assertThat(workload.operations())
        .as("seed %d", seed)
        .allMatch(each -> each.ending() instanceof Ending.Ok<?>);
    return workload;
  }

  private static void runRound(Workload workload, Collection<Actor> actors)
      throws InterruptedException, ExecutionException {
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      List<Future<?>> running = new ArrayList<>();
      for (Actor actor : actors) {
        running.add(
            threads.submit(() -> {
              for (int step = 0; step < STEPS; step++) {
                workload.step(actor);
              }
            }));
      }
      for (Future<?> each : running) {
        each.get();
      }
    }
  }

  @Test
  void thoseWhoWaitForAQueueAreServedOrGoAway() throws Exception {
    run("blpop", WaitingWorkloadsTest::assertServedAndTimedOut);
  }

  private static void assertServedAndTimedOut(Workload workload) {
    List<Operation<Fifo.Action, Long>> all = ((QueueWorkload) workload).operations();
    assertThat(all)
        .as("somebody waited, and was served by a push that came later")
        .anyMatch(pop ->
            pop.action() instanceof Fifo.Pop
                && pop.ending() instanceof Ending.Ok<Long> got
                && all.stream()
                    .anyMatch(push ->
                        push.action() instanceof Fifo.Push pushed
                            && pushed.value() == got.result()
                            && push.invokedNanos() > pop.invokedNanos()));
    assertThat(all)
        .as("somebody waited in vain")
        .anyMatch(pop ->
            pop.action() instanceof Fifo.Pop && pop.ending().equals(new Ending.Ok<>(Fifo.NOTHING)));
  }

  @ParameterizedTest
  @ValueSource(strings = {"script", "function"})
  void scriptsCompareAndSet(String name) throws Exception {
    run(name, WaitingWorkloadsTest::assertBothCompareAndSetResults);
  }

  private static void assertBothCompareAndSetResults(Workload workload) {
    List<Operation<Register.Action, Long>> all = ((RegisterWorkload) workload).operations();
    for (long result : new long[] {0, 1}) {
      assertThat(all)
          .as("a compare-and-set that answered %d", result)
          .anyMatch(each ->
              each.action() instanceof Register.CompareAndSet
                  && each.ending().equals(new Ending.Ok<>(result)));
    }
  }

  @Test
  void messagesAreHeardOnce() throws Exception {
    Workload workload = run("pubsub", unused -> {});
    assertThat(workload.told()).matches("([1-9]\\d*) of \\1 deliveries of [1-9]\\d* messages");
  }
}
