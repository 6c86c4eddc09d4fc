package io.flotilla.node.forwarding;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.ForwardedRequest.Kind;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Plain clients at all nodes pipeline commands through elections, partitions, broken links, locks
 * and late copies. They append unique tokens to one string, read its length, and push and pop
 * unique jobs; the final string and list then show what ran, how often and in which order.
 *
 * <p>It runs {@code -Dsimulation.seeds} consecutive seeds, starting at {@code -Dtests.seed}.
 */
final class ForwardingSimulationTest {
  private static final int FAULTY_STEPS = 6_000;
  private static final int MAX_QUIET_STEPS = 200_000;
  private static final int TOKEN_BYTES = 6;

  @Test
  void everyCommandRunsAtMostOnceAndInOrder() {
    runAll(TestScale.of(60));
  }

  @Test
  @Tag("soak")
  void everyCommandRunsAtMostOnceAndInOrderInTenThousandRuns() {
    runAll(10_000);
  }

  @Test
  void missingDeduplicationIsDetected() {
    assertDetected(
        "ran twice|duplicate",
        (n, attempt) ->
            n.resent()
                ? new Message.Numbers(
                    n.sender(), 100_000 + 256 * attempt % 100_000, n.floor(), 0, true)
                : n);
  }

  @Test
  void floorThatPassesAnOpenRunIsDetected() {
    assertDetected(
        "replies lost",
        (n, attempt) ->
            new Message.Numbers(n.sender(), n.first(), n.first(), 0, true, n.predecessor()));
  }

  @Test
  void runWithoutItsPredecessorIsDetected() {
    assertDetected(
        "out of order|stale|rejected, but ran|ran twice",
        (n, attempt) ->
            new Message.Numbers(n.sender(), n.first(), n.floor(), n.released(), n.resent()));
  }

  @Test
  void readThatOvertakesItsPredecessorIsRepeated() {
    assertThat(readTwiceInReverse(index -> index))
        .containsExactly(Reply.integer(2), Reply.integer(2));
  }

  @Test
  void overlappingReadsWithoutTheirIndexAreDetected() {
    assertThat(readTwiceInReverse(index -> 1)).containsExactly(Reply.integer(2), Reply.ONE);
  }

  /** Delays a client's first read until its second read and another client's write have run. */
  private static List<Reply> readTwiceInReverse(LongUnaryOperator reportedIndex) {
    AtomicReference<@Nullable Message> delayed = new AtomicReference<>();
    History history =
        new History(
            1,
            message ->
                switch (message) {
                  case Message.Execute e
                      when e.numbers() == null && delayed.compareAndSet(null, e) ->
                      new Message.Track(false);
                  case Message.CountReplicas count when count.index() == 0 ->
                      requireNonNull(delayed.get());
                  case Message.Result r ->
                      new Message.Result(
                          r.group(),
                          r.attempt(),
                          reportedIndex.applyAsLong(r.index()),
                          r.outcomes(),
                          r.end(),
                          r.reason());
                  default -> message;
                });
    SimulatedOrigins origins = history.origins;
    history.writeWithoutFaults("APPEND log a");
    History.Client client =
        history
        .new Client(
            origins.nodes.stream()
                .filter(n -> !n.host().shard().isLeading())
                .findFirst()
                .orElseThrow());
    for (int i = 0; i < 2; i++) {
      client.loop.execute(
          () -> client.submit(history.new Operation(client, Kind.READ, "STRLEN log")));
      origins.step(1_000);
    }
    history.writeWithoutFaults("APPEND log b");

    client.loop.execute(() -> client.strand.minReplicas(ReplicaCounts::applied));
    origins.stepUntil(() -> client.open == 0);
    return history.all.stream().map(op -> requireNonNull(op.reply)).toList();
  }

  @Test
  void cachedOriginTermIsDetected() {
    assertThat(readFromDeposedLeader(message -> message)).isNull();
    assertThat(readFromDeposedLeader(cacheTerm())).as("a stale length").isEqualTo(Reply.ONE);
  }

  /** Forwards a read to a leader whose successor has acknowledged a write; null if it fails. */
  private static @Nullable Reply readFromDeposedLeader(UnaryOperator<Message> tamper) {
    History history = new History(1, tamper);
    SimulatedOrigins origins = history.origins;
    history.writeWithoutFaults("APPEND log a");
    origins.step(2_000);
    List<SimulatedOrigins.Node> followers =
        origins.nodes.stream().filter(n -> !n.host().shard().isLeading()).toList();
    History.Client reader = history.new Client(followers.getFirst());
    assertThat(reader.read("STRLEN log")).isEqualTo(Reply.ONE);

    SimulatedOrigins.Node next = followers.get(1);
    origins.spreadsHints = false;
    origins.replicas.replaceLeader(next.host());
    origins.stepUntil(next.host().shard()::isLeading);
    next.hints().offer(origins.replicas.group(), requireNonNull(next.host().leader().get()));
    history.writeWithoutFaults(() -> next, "APPEND log b");
    return reader.read("STRLEN log");
  }

  /** Makes all reads carry the first term that any of them had. */
  private static UnaryOperator<Message> cacheTerm() {
    AtomicLong cached = new AtomicLong(OriginTerm.NONE);
    return message -> {
      if (!(message instanceof Message.Execute e) || e.numbers() != null) {
        return message;
      }
      cached.compareAndSet(OriginTerm.NONE, e.originTerm());
      return new Message.Execute(
          e.group(),
          e.attempt(),
          e.client(),
          null,
          cached.get(),
          false,
          e.maxReplyBytes(),
          e.calls());
    };
  }

  @Test
  void registrationWithoutResponseIsRepeated() {
    AtomicBoolean lost = new AtomicBoolean();
    History history =
        new History(
            1,
            message ->
                message instanceof Message.OpenSender && !lost.getAndSet(true)
                    ? new Message.Track(false)
                    : message);

    history.origins.nodes.forEach(node -> history.writeWithoutFaults(() -> node, "SET a b"));

    assertThat(lost).isTrue();
  }

  @Test
  void requestOfAClosedConnectionCountsUntilItCompletes() {
    History history = new History(1, message -> message);
    history.writeWithoutFaults("SET a b");
    History.Client client = history.new Client(history.origins.anyNode());
    RequestMemoryLimit memory = RequestMemoryLimit.of(new HeapPlan(0));
    client.loop.execute(() -> {
      client.submit(history.new Operation(client, Kind.WRITE, "SET a " + "v".repeat(1000)));
      client.strand.closed(memory);
    });

    history.origins.stepUntil(() -> memory.heldBytes() > 1000);
    history.origins.stepUntil(() -> client.open == 0);
    assertThat(memory.heldBytes()).isZero();
  }

  @Test
  void returnedRunKeepsNoRequestOrReplyForItsSuccessor() {
    History history = new History(1, message -> message);
    History.Client client = history.new Client(history.origins.anyNode());
    List<Reply> replies = new ArrayList<>();
    RunOwner owner =
        new RunOwner(client.loop, 1) {
          @Override
          void finished(Run run) {
            run.outcomes.forEach(outcome -> replies.add(outcome.reply()));
          }

          @Override
          void served() {}
        };
    List<Call> calls = List.of(history.new Operation(client, Kind.READ, "STRLEN a").call());
    Run run = new Run(owner, history.origins.replicas.group(), calls, 9, false, false, 0, null);
    run.addOutcomes(List.of(Message.Outcome.of(Reply.ONE)), 1);

    run.run();

    assertThat(replies).containsExactly(Reply.ONE);
    assertThat(run.calls).isEmpty();
    assertThat(run.outcomes).isEmpty();
  }

  @Test
  void readsOfAClosedConnectionAreNotSentButItsWritesAre() {
    History history = new History(1, message -> message);
    history.writeWithoutFaults("SET a b");
    History.Client client = history.new Client(history.origins.anyNode());
    History.Operation read = history.new Operation(client, Kind.READ, "GET a");
    History.Operation write = history.new Operation(client, Kind.WRITE, "SET a c");
    client.loop.execute(() -> {
      client.submit(read);
      client.submit(write);
      client.strand.closed(RequestMemoryLimit.of(new HeapPlan(0)));
    });

    history.origins.stepUntil(() -> write.reply != null);
    assertThat(String.valueOf(read.failure)).contains("the client has disconnected");
    assertThat(write.reply).isEqualTo(Reply.OK);
  }

  @Test
  void resentPopTakesNothingForAClientThatHasLeft() {
    AtomicBoolean lost = new AtomicBoolean();
    History history =
        new History(
            1,
            message ->
                message instanceof Message.Execute e && e.blocking() && !lost.getAndSet(true)
                    ? new Message.Track(false)
                    : message);
    SimulatedOrigins origins = history.origins;
    history.writeWithoutFaults("RPUSH jobs a");
    History.Client client =
        history
        .new Client(
            origins.nodes.stream()
                .filter(n -> !n.host().shard().isLeading())
                .findFirst()
                .orElseThrow());
    history.clients.add(client);
    History.Operation pop = history.new Operation(client, Kind.BLOCKING, "BLPOP jobs 0");
    client.loop.execute(() -> client.submit(pop));
    origins.stepUntil(lost::get);
    client.loop.execute(client::leave);
    origins.step(1_000);

    origins.breakLinks();
    history.settle();

    assertThat(origins.replicas.readLatest("LLEN", "jobs")).isEqualTo(Reply.ONE);
    assertThat(pop.reply).isEqualTo(Reply.NIL_ARRAY);
  }

  /** Checks that changing the numbers of each attempt in this way gives the symptom. */
  private static void assertDetected(
      String symptom, BiFunction<Message.Numbers, Long, Message.Numbers> bug) {
    UnaryOperator<Message> tamper =
        message ->
            message instanceof Message.Execute e && e.numbers() != null
                ? new Message.Execute(
                    e.group(),
                    e.attempt(),
                    e.client(),
                    bug.apply(e.numbers(), e.attempt()),
                    e.originTerm(),
                    e.blocking(),
                    e.maxReplyBytes(),
                    e.calls())
                : message;
    assertThatThrownBy(
            () -> LongStream.range(1, 200).forEach(seed -> new History(seed, tamper).run()))
        .isInstanceOf(AssertionError.class)
        .hasMessageFindingMatch(symptom);
  }

  private static void runAll(int defaultSeeds) {
    long first = TestSeed.get();
    long seeds = Long.getLong("simulation.seeds", defaultSeeds);
    long acknowledged = 0;
    long resent = 0;
    long jobs = 0;
    long withoutRound = 0;
    long locks = 0;
    AtomicLong dropped = new AtomicLong();
    for (long seed = first; seed < first + seeds; seed++) {
      History history =
          new History(
              seed,
              message -> {
                if (message instanceof Message.Result result
                    && result.outcomes().contains(Message.Outcome.of(Request.ABANDONED))) {
                  dropped.incrementAndGet();
                }
                return message;
              });
      if (seed % 3 == 0) {
        history.origins.replicas.lockKeys("log", "jobs");
      }
      try {
        history.run();
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError("repeat with -Dtests.seed=" + seed, e);
      }
      acknowledged +=
          history.all.stream().filter(op -> op.is("APPEND") && op.reply != null).count();
      jobs += history.all.stream().filter(op -> op.reply instanceof Reply.Array).count();
      locks += history.origins.replicas.grantedLocks();
      withoutRound += history.origins.replicas.readsConfirmedByOrigin();
      resent += history.origins.nodes.stream().mapToLong(n -> n.forwarder().resentRuns()).sum();
    }
    if (seeds >= defaultSeeds) {
      assertThat(acknowledged).as("acknowledged appends").isGreaterThan(10 * seeds);
      assertThat(resent).as("resent runs").isGreaterThan(seeds);
      assertThat(withoutRound).as("reads confirmed by their origin").isGreaterThan(seeds);
      assertThat(locks).as("locks granted").isPositive();
      assertThat(dropped).as("abandoned runs that a leader dropped").hasPositiveValue();
      assertThat(jobs).as("jobs delivered").isGreaterThan(seeds);
    }
  }

  private static final class History {
    final Random random;
    final SimulatedOrigins origins;
    final List<Client> clients = new ArrayList<>();
    final List<Operation> all = new ArrayList<>();

    /** The longest length of the string that any client has seen. */
    long knownLength;

    History(long seed, UnaryOperator<Message> tamper) {
      random = new Random(seed);
      origins = new SimulatedOrigins(seed, random, tamper);
      for (int i = 0; i < 8; i++) {
        clients.add(new Client(origins.anyNode()));
      }
    }

    void run() {
      writeWithoutFaults("SETRANGE large 60000 x");
      // A write to a deposed leader would block this client, and hide that leader's stale reads.
      SimulatedOrigins.Node late = origins.anyNode();
      origins.lateLearners.add(late);
      Client reader = new Client(late);
      origins.faults(true);
      for (int i = 0; i < FAULTY_STEPS; i++) {
        origins.step();
        if (random.nextInt(20) == 0) {
          Client client = clients.get(random.nextInt(clients.size()));
          client.loop.execute(client::act);
          reader.loop.execute(reader::readIfIdle);
        }
      }
      clients.add(reader);
      origins.faults(false);
      settle();
      writeWithoutFaults("DEL other");
      Reply.Array queue = (Reply.Array) origins.replicas.readLatest("LRANGE", "jobs", "0", "-1");
      checkAppends(text(origins.replicas.readLatest("GETRANGE", "log", "0", "-1")));
      checkJobs(queue.elements().stream().map(History::text).toList());
      assertThat(all)
          .as("replies lost, although no replica restored a snapshot")
          .noneMatch(op ->
              op.failure instanceof Failure.Unknown(String reason) && reason.contains("no reply"));
    }

    /** Ends all waits, and runs until every request has its outcome. */
    void settle() {
      for (int i = 0; i < 100 || clients.stream().anyMatch(client -> client.open > 0); i++) {
        assertThat(i).as("steps until every request has an outcome").isLessThan(MAX_QUIET_STEPS);
        if (i % 500 == 0) {
          origins.replicas.campaignIfLeaderless();
          clients.forEach(client -> client.loop.execute(client.strand::withdrawBlocking));
        }
        origins.step();
      }
    }

    void writeWithoutFaults(String line) {
      writeWithoutFaults(origins::anyNode, line);
    }

    void writeWithoutFaults(Supplier<SimulatedOrigins.Node> nodes, String line) {
      for (int attempt = 0; attempt < 200; attempt++) {
        Client client = new Client(nodes.get());
        Operation op = new Operation(client, Kind.WRITE, line);
        clients.add(client);
        client.open++;
        client.loop.execute(() -> client.strand.submit(op));
        settle();
        clients.remove(client);
        if (op.reply != null) {
          return;
        }
      }
      throw new AssertionError("no reply to " + line + " without faults");
    }

    void checkAppends(String log) {
      Map<String, Integer> ends = new HashMap<>();
      for (int end = TOKEN_BYTES; end <= log.length(); end += TOKEN_BYTES) {
        String token = log.substring(end - TOKEN_BYTES, end);
        assertThat(ends.put(token, end)).as("%s ran twice", token).isNull();
      }
      Map<Client, Long> previous = new HashMap<>();
      for (Operation op : all) {
        Integer end = op.is("APPEND") ? ends.get(op.token()) : null;
        if (op.failure != null && op.failure.definitelyNotApplied()) {
          assertThat(end).as("%s was rejected, but ran", op).isNull();
        }
        if (op.is("APPEND") && String.valueOf(op.failure).contains("closed its connection")) {
          assertThat(op.abandonedWith.stream().dropWhile(earlier -> !earlier.equals(op)))
              .as("the requests from %s on", op)
              .isNotEmpty()
              .noneMatch(later -> later.is("APPEND") && ends.containsKey(later.token()));
        }
        if (op.is("APPEND") && op.reply != null) {
          assertThat(end).as("%s was acknowledged, but is missing", op).isNotNull();
          assertThat(op.reply)
              .as("the reply to %s", op)
              .isEqualTo(Reply.integer(requireNonNull(end)));
        }
        long before = Math.max(op.lengthAtStart, previous.getOrDefault(op.client, 0L));
        if (end != null) {
          assertThat((long) end).as("%s ran out of order", op).isGreaterThan(before);
          previous.put(op.client, (long) end);
        } else if (op.is("STRLEN") && op.reply instanceof Reply.Int length) {
          assertThat(length.value()).as("%s is stale", op).isGreaterThanOrEqualTo(before);
          previous.put(op.client, length.value());
        }
      }
    }

    void checkJobs(List<String> left) {
      List<String> found = new ArrayList<>(left);
      long unknownPops = 0;
      for (Operation op : all) {
        if (op.is("BLPOP") && op.reply instanceof Reply.Array popped) {
          found.add(text(popped.elements().get(1)));
        }
        unknownPops += op.is("BLPOP") && op.failure instanceof Failure.Unknown ? 1 : 0;
      }
      assertThat(found).as("jobs delivered or left").doesNotHaveDuplicates();
      assertThat(all.stream().filter(op -> op.is("RPUSH") && op.reply != null))
          .filteredOn(op -> !found.contains(op.token()))
          .as("lost jobs, which only a pop with an unknown outcome can explain")
          .hasSizeLessThanOrEqualTo((int) unknownPops);
    }

    static String text(Reply reply) {
      return Ascii.text(((Reply.Bulk) reply).bytes());
    }

    /** A plain connection. */
    private final class Client implements ConnectionListener {
      final ConnectionLoop loop;
      final ForwardingStrand strand;
      final boolean onlyReads = random.nextInt(4) == 0;
      int open;
      boolean blocked;

      /** Whether it has closed its sending side while blocked, so that it still gets the reply. */
      boolean left;

      Client(SimulatedOrigins.Node node) {
        loop = random.nextBoolean() ? node.host().home() : node.host().second();
        strand = node.forwarder().strand(loop, this, 1);
      }

      void act() {
        if (blocked && random.nextInt(4) == 0) {
          strand.withdrawBlocking();
        } else if (blocked && random.nextInt(4) == 0) {
          leave();
        } else if (!blocked && random.nextInt(10) == 0) {
          giveUp();
        } else if (!blocked && random.nextInt(50) == 0) {
          for (int i = 0; i < 5; i++) { // These replies together end their run.
            submit(new Operation(this, Kind.READ, "GET large"));
          }
        }
        for (int n = random.nextInt(6); n > 0 && !blocked && open < 20; n--) {
          String token = "%05d,".formatted(all.size());
          Operation op =
              switch (onlyReads ? 2 : random.nextInt(12)) {
                case 0 -> new Operation(this, Kind.BLOCKING, "BLPOP jobs 0");
                case 1 -> new Operation(this, Kind.WRITE, "RPUSH jobs " + token);
                case 2, 3, 4 -> new Operation(this, Kind.READ, "STRLEN log");
                case 5 -> new Operation(this, Kind.UNLOGGED_READ, "STRLEN log");
                default -> new Operation(this, Kind.WRITE, "APPEND log " + token);
              };
          submit(op);
        }
      }

      void readIfIdle() {
        if (open == 0) {
          submit(new Operation(this, Kind.READ, "STRLEN log"));
        }
      }

      void submit(Operation op) {
        all.add(op);
        open++;
        blocked = op.kind == Kind.BLOCKING;
        left = false;
        var unused = strand.submit(op);
      }

      @Nullable Reply read(String line) {
        Operation op = new Operation(this, Kind.READ, line);
        loop.execute(() -> submit(op));
        origins.stepUntil(() -> op.reply != null || op.failure != null);
        return op.reply;
      }

      /** Abandons its open requests. Its later ones stand for those of a new connection. */
      void giveUp() {
        List<Operation> own =
            all.stream()
                .filter(op -> op.client.equals(this) && op.reply == null && op.failure == null)
                .toList();
        own.forEach(op -> op.abandonedWith = own);
        strand.abandon();
      }

      void leave() {
        left = true;
        strand.withdrawBlocking();
      }

      @Override
      public void onRequestsCompleted() {}

      @Override
      public void onBackpressureReleased() {}
    }

    /** A command and its outcome. */
    private final class Operation implements ForwardedRequest {
      final Client client;
      final Kind kind;
      final String line;
      final long lengthAtStart = knownLength;
      @Nullable Reply reply;
      @Nullable Failure failure;

      /** The requests that were open when its client gave up; empty if it has not. */
      List<Operation> abandonedWith = List.of();

      Operation(Client client, Kind kind, String line) {
        this.client = client;
        this.kind = kind;
        this.line = line;
      }

      boolean is(String command) {
        return line.startsWith(command);
      }

      String token() {
        return line.substring(line.length() - TOKEN_BYTES);
      }

      @Override
      public Kind kind() {
        return kind;
      }

      @Override
      public Call call() {
        byte[][] argv = Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
        return new Call(
            new BatchItem.Single(argv), new Scope(0, Scope.Mode.PLAIN), true, false, false, null);
      }

      @Override
      public GroupId route() {
        return origins.replicas.group();
      }

      @Override
      public @Nullable Reply replyWithoutRunning() {
        return abandonedWith.isEmpty() ? null : Request.ABANDONED;
      }

      @Override
      public boolean hasClientLeft() {
        return client.left;
      }

      @Override
      public ReplyCapacity replyCapacity() {
        return origins.hasFaults() && random.nextInt(20) == 0
            ? ReplyCapacity.NONE
            : ReplyCapacity.ANY;
      }

      @Override
      public void whenCapacityAvailable(Runnable task) {
        client.loop.schedule(task, 100_000);
      }

      @Override
      public void orderPushesAfterReply() {}

      @Override
      public void onReply(
          Reply value, long executionNanos, List<Denial> denials, ScriptCallReport scriptCalls) {
        complete();
        if (value instanceof Reply.Error error) { // The simulated budgets are tiny.
          failure = new Failure.TooLarge(error.text());
          return;
        }
        reply = value;
        if (line.contains(" log") && value instanceof Reply.Int length) {
          knownLength = Math.max(knownLength, length.value());
        }
      }

      @Override
      public void failed(Failure cause) {
        complete();
        failure = cause;
      }

      private void complete() {
        assertThat(reply == null && failure == null).as("%s completes once", this).isTrue();
        client.open--;
        client.blocked &= kind != Kind.BLOCKING;
      }

      @Override
      public String toString() {
        return line + " (" + (reply == null ? failure : reply) + ")";
      }
    }
  }
}
