package io.flotilla.node.session;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.testing.TestTimeouts;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A transaction whose server command exceeds a limit gets one error, and has no effect. */
final class TransactionLimitsTest {
  private static final String ABORT = "(error) EXECABORT Transaction discarded because of: ";

  @AutoClose private final TestNode node = TestNode.leading(1);
  @AutoClose private final RespClient client = node.connect();

  /** Commands of which a transaction has this many, and a part of the error that they cause. */
  record Excess(String error, int count, IntFunction<String> command) {
    @Override
    public String toString() {
      return error;
    }
  }

  static Stream<Excess> excesses() {
    String padding = "\t".repeat(400_000);
    return Stream.of(
        new Excess("at most 256 libraries", 257, i -> load(i, "")),
        new Excess("1048576 bytes of code", 3, i -> load(i, padding)),
        new Excess("script text is longer", 1, i -> load(i, padding + padding)),
        new Excess("compiled size", 4, i -> load(i, "return\ta" + "+a".repeat(45_000))),
        new Excess("library name", 1, i -> load(i, "").replace("=l", "=" + "l".repeat(129))),
        new Excess("the payload is longer", 1, i -> "FUNCTION RESTORE " + "x".repeat(3 << 20)),
        new Excess("user's rules", 1, i -> "ACL SETUSER u ~" + "k".repeat(200_000)),
        new Excess("128 bytes", 1, i -> "ACL SETUSER " + "u".repeat(129)),
        new Excess("at most 256 fields", 1, i -> "FT.CREATE i SCHEMA " + each(257, "# TAG")),
        new Excess("bytes", 20, i -> "FT.CREATE i" + i + " SCHEMA " + "t".repeat(60_000) + " TAG"),
        new Excess("client name", 1, i -> "CLIENT SETNAME " + "n".repeat(5000)),
        new Excess("lib-name", 1, i -> "CLIENT SETINFO LIB-NAME " + "n".repeat(5000)),
        new Excess("lib-ver", 1, i -> "HELLO 2 SETNAME " + "n".repeat(5000)),
        new Excess("too many subscriptions", 3, i -> "SUBSCRIBE " + i + "c".repeat(400_000)),
        new Excess(
            "1024 prefixes", 2, i -> "CLIENT TRACKING ON BCAST " + each(600, "PREFIX #:" + i)));
  }

  private static String load(int number, String body) {
    return "FUNCTION LOAD #!lua\tname=l%d\nredis.register_function('f%d',function()%s\tend)"
        .formatted(number, number, body);
  }

  private static String each(int count, String template) {
    return IntStream.range(0, count)
        .mapToObj(i -> template.replace("#", "x" + i))
        .collect(joining(" "));
  }

  /** Runs the commands between two increments. */
  private String exec(List<String> commands) {
    client.expect("MULTI", "OK").expect("INCR n", "QUEUED");
    commands.forEach(each -> client.expect(each, "QUEUED"));
    return client.expect("INCR n", "QUEUED").call("EXEC");
  }

  @ParameterizedTest
  @MethodSource("excesses")
  void excessAbortsTheTransaction(Excess excess) {
    long version = node.cluster.metadata().getVersion();

    String reply = exec(IntStream.range(0, excess.count()).mapToObj(excess.command()).toList());

    assertThat(reply).startsWith(ABORT).contains(excess.error());
    assertThat(node.cluster.metadata().getVersion()).isEqualTo(version);
    client.expect("GET n", "nil");
  }

  static Stream<IntFunction<String>> growths() {
    return Stream.of(
        i -> "ACL SETUSER u" + i + " " + each(1000, "~#"),
        i -> load(i, "return{" + "function()end,".repeat(2000) + "}"),
        i -> "FT.CREATE i" + i + " SCHEMA " + each(256, "# TAG"));
  }

  @ParameterizedTest
  @MethodSource("growths")
  void transactionsRunWholeUntilTheHeapIsFull(IntFunction<String> growth) {
    node.cluster.pool.resize(12 << 20);
    int whole = -1;
    String reply;
    do {
      whole++;
      reply = exec(List.of(growth.apply(2 * whole), growth.apply(2 * whole + 1)));
    } while (!reply.contains("error"));

    assertThat(reply).startsWith(ABORT + "OOM this change needs");
    assertThat(whole).isPositive();
    client.expect("GET n", "\"" + 2 * whole + "\"");
    assertThat(exec(List.of(growth.apply(2 * whole), growth.apply(2 * whole + 1))))
        .as("an aborted transaction keeps no memory")
        .isEqualTo(reply);
  }

  @Test
  void admittedChangeKeepsItsMemory() {
    node.cluster.pool.resize(12 << 20);
    try (Reservation others = node.cluster.pool.open(MemoryUse.METADATA)) {
      node.cluster.proposer =
          entry -> {
            others.set(entry.hasPutUser() ? 12 << 20 : others.bytes());
            return node.cluster.commit(entry);
          };

      assertThat(exec(List.of("ACL SETUSER a", "ACL SETUSER b"))).isEqualTo("[1, OK, OK, 2]");
      assertThat(client.call("ACL SETUSER c")).contains("OOM");
    }
  }

  @Test
  void checkDoesNotWaitForeverBehindAnother() {
    CompletableFuture<Boolean> started = new CompletableFuture<>();
    CompletableFuture<Long> stalled = new CompletableFuture<>();
    node.cluster.memory().track(() -> started.complete(true) ? stalled.join() : 0);
    try (RespClient first = node.connect()) {
      first.expect("MULTI", "OK").expect("ACL SETUSER a", "QUEUED").expect("PING", "QUEUED");
      CompletableFuture<String> firstReply =
          CompletableFuture.supplyAsync(() -> first.call("EXEC"), Thread::startVirtualThread);
      assertThat(started).succeedsWithin(TestTimeouts.WAIT);
      try {
        assertThat(exec(List.of("ACL SETUSER b"))).startsWith(ABORT + "TRYAGAIN");
      } finally {
        stalled.complete(0L);
      }

      assertThat(firstReply).succeedsWithin(TestTimeouts.WAIT).isEqualTo("[OK, PONG]");
      assertThat(exec(List.of("ACL SETUSER b"))).isEqualTo("[1, OK, 2]");
    }
  }

  @Test
  void deletionsMakeRoom() {
    String large = "\t".repeat(400_000);
    client.expect(load(0, large), "\"l0\"").expect(load(1, large), "\"l1\"");

    assertThat(exec(List.of("FUNCTION DELETE l0", load(2, large)))).isEqualTo("[1, OK, \"l2\", 2]");
    assertThat(exec(List.of("FUNCTION FLUSH", load(0, large), load(1, large))))
        .isEqualTo("[3, OK, \"l0\", \"l1\", 4]");
  }

  @Test
  void flushThatFailsMakesNoRoom() {
    node.cluster.pool.resize(12 << 20);
    String schema = " SCHEMA " + each(256, "# TAG");
    int indexes = 0;
    while (client.call("FT.CREATE i" + indexes + schema).equals("OK")) {
      indexes++;
    }

    assertThat(exec(List.of("FLUSHALL bogus", "FT.CREATE more" + schema)))
        .startsWith(ABORT + "OOM");
    assertThat(exec(List.of("FLUSHALL", "FT.CREATE more" + schema))).isEqualTo("[1, OK, OK, 1]");
  }

  @Test
  void endedSubscriptionsMakeRoom() {
    String name = "c".repeat(600_000);
    client.call("HELLO 3");
    client.call("SUBSCRIBE 1" + name);

    assertThat(exec(List.of("UNSUBSCRIBE other", "SUBSCRIBE 2" + name))).startsWith(ABORT);
    assertThat(exec(List.of("UNSUBSCRIBE", "SUBSCRIBE 2" + name))).doesNotContain("error");
  }

  @Test
  void abortDoesNotRevealWhetherAPasswordIsValid() {
    client.expect("ACL SETUSER other on >secret", "OK");
    String setName = "CLIENT SETNAME " + "n".repeat(5000);

    assertThat(exec(List.of("AUTH other secret", setName)))
        .startsWith(ABORT)
        .isEqualTo(exec(List.of("AUTH other wrong", setName)));
  }

  @Test
  void errorsThatRedisAlsoReturnsStayInTheArray() {
    assertThat(exec(List.of(load(0, ""), load(0, ""), "ACL SETUSER u bad", "CLIENT SETNAME \1")))
        .startsWith("[1, \"l0\", (error) ERR Library 'l0' already exists, (error) ERR Error in ACL")
        .endsWith("special characters., 2]");
  }

  @Test
  void everyServerCommandThatWritesHasACheck() {
    assertThat(node.context.registry().entries())
        .filteredOn(each ->
            !each.isShardCommand() && !each.noMulti() && each.command().has(CommandFlag.WRITE))
        .filteredOn(each -> each.limitChecks().isEmpty())
        .map(each -> each.command().fullName())
        .as("MIGRATE moves slots or is refused in a transaction")
        .containsExactly("migrate");
  }
}
