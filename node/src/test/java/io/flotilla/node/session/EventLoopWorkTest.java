package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.management.ThreadMXBean;
import io.flotilla.node.consensus.Failure;
import io.flotilla.node.pubsub.PubSubPeers;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.testing.TestTimeouts;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** An event loop also carries Raft heartbeats, so one request's work on it is bounded or split. */
final class EventLoopWorkTest {
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  private final TestNode node = TestNode.leading(1).freezeClock();
  private final RespClient client = node.connect().expect("PING", "PONG");
  private final Session session = node.context.clients().all().iterator().next();
  private final List<String> published = new CopyOnWriteArrayList<>();

  @AfterEach
  void stop() {
    client.close();
    node.close();
  }

  private static String numbered(int count, String format) {
    return IntStream.range(0, count)
        .mapToObj(i -> format.replace("#", Integer.toString(i)))
        .collect(Collectors.joining());
  }

  private void logInWith(String rules) {
    client.expect("ACL SETUSER ada on >secret " + rules, "OK").expect("AUTH ada secret", "OK");
  }

  private void queue(List<String> commands) {
    client.expect("MULTI", "OK").pipeline(commands.toArray(String[]::new));
    commands.forEach(command -> client.expectNext("QUEUED"));
  }

  private long allocatedOnLoop() {
    return CompletableFuture.supplyAsync(
            THREADS::getCurrentThreadAllocatedBytes, session.connection().loop()::execute)
        .join();
  }

  private void onPublish(Consumer<String> action) {
    node.others =
        new PubSubPeers() {
          @Override
          public void publish(byte[] channel, byte[] text) {
            published.add(Ascii.text(text));
            action.accept(Ascii.text(text));
          }

          @Override
          public void whenBelowLimit(Runnable task) {
            task.run();
          }
        };
  }

  /** Each PUBLISH takes 100 ms of the fake clock; returns how many ran before the next timer. */
  private CompletableFuture<Integer> slowPublishesInFirstPass() {
    CompletableFuture<Integer> count = new CompletableFuture<>();
    onPublish(text -> {
      node.nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
      session.connection().loop().schedule(() -> count.complete(published.size()), 1);
    });
    return count;
  }

  /** With a pass over the reply queue for each parked request, the loop hangs for many minutes. */
  @Test
  void longParkedPipelineKeepsLoopResponsiveAndRunsInOrder() {
    int commands = 32_000; // nearly all that one loop has in progress
    var shard = node.shards.getFirst();
    shard.hold();
    shard.failWith(new Failure.NotReady("just elected"));
    client.pipeline(Collections.nCopies(commands, "INCR a").toArray(String[]::new));
    await().until(() -> shard.held() == commands);
    shard.releaseAll();
    await().until(() -> node.context.parkedNow() == commands);

    IntStream.range(0, 30).forEach(tick -> session.scheduleRecheck());
    assertThat(CompletableFuture.runAsync(() -> {}, session.connection().loop()::execute))
        .succeedsWithin(TestTimeouts.WAIT);

    shard.failWith(null);
    node.nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
    IntStream.rangeClosed(1, commands).forEach(i -> client.expectNext(Integer.toString(i)));
  }

  @Test
  void aclCheckThatExceedsItsBudgetDenies() {
    String pattern = "*" + "a".repeat(2000) + "b";
    String name = "a".repeat(30_000) + "b";
    logInWith("+@all ~" + pattern + " &" + pattern);
    assertThat(client.call("GET " + name))
        .isEqualTo("(error) NOPERM No permissions to access a key");
    assertThat(client.call("PUBLISH " + name + " m"))
        .isEqualTo("(error) NOPERM No permissions to access a channel");
    client.expect("GET " + "a".repeat(2010) + "b", "nil");
  }

  @Test
  void aclBudgetCoversManyPatternsManyKeysAndLongKeys() {
    logInWith("+@all" + numbered(100, " ~{app}:#:*") + " ~*:end");
    assertThat(client.call("EXISTS" + numbered(20_000, " {app}:99:#"))).isEqualTo("0");
    assertThat(client.call("GET " + "k".repeat(1 << 20) + ":end")).isEqualTo("nil");
  }

  @Test
  void aclCheckDoesNotCopyAnArgumentForEachRule() {
    logInWith("+ping" + numbered(200, " +echo|#") + numbered(200, " (+get ~#)"));
    for (String command : List.of("ECHO ", "GET ")) {
      long before = allocatedOnLoop();
      assertThat(client.call(command + "k".repeat(1 << 20))).startsWith("(error) NOPERM");
      assertThat(allocatedOnLoop() - before).as(command).isLessThan(40L << 20);
    }
  }

  @Test
  void execDoesNotRepeatAclChecksUnderUnchangedPermissions() {
    logInWith("+multi +exec" + numbered(500, " (+get ~#)"));
    queue(List.of("GET 499"));
    client.expect("EXEC", "[nil]"); // loads the classes
    queue(Collections.nCopies(200, "GET 499"));
    long before = allocatedOnLoop();
    assertThat(client.call("EXEC")).startsWith("[nil, nil");
    assertThat(allocatedOnLoop() - before).isLessThan(2L << 20);
  }

  /** ACL LOG, SLOWLOG and CLIENT LIST copy them for each entry. */
  @Test
  void clientAttributesAreLimited() {
    String longest = "n".repeat(4096);
    for (String command :
        List.of(
            "CLIENT SETNAME ",
            "HELLO 2 SETNAME ",
            "CLIENT SETINFO LIB-NAME ",
            "CLIENT SETINFO LIB-VER ")) {
      assertThat(client.call(command + longest)).doesNotStartWith("(error)");
      assertThat(client.call(command + longest + "n"))
          .isEqualTo("(error) ERR a client name, lib-name or lib-ver may have at most 4096 bytes");
    }
  }

  @Test
  void slowNodeCommandsInATransactionYield() {
    CompletableFuture<Integer> inFirstPass = slowPublishesInFirstPass();
    queue(List.of("PUBLISH c 1", "PUBLISH c 2", "PUBLISH c 3", "CLIENT SETNAME me"));
    client.pipeline("EXEC", "CLIENT GETNAME", "PING");
    client.expectNext("[0, 0, 0, OK]").expectNext("\"me\"").expectNext("PONG");
    assertThat(inFirstPass.join()).isEqualTo(1);
  }

  @Test
  void transactionsThatYieldKeepTheirOrder() {
    CompletableFuture<Integer> unused = slowPublishesInFirstPass();
    node.shards.getFirst().hold();
    client.pipeline("MULTI", "INCR a", "PUBLISH c 1", "PUBLISH c 2", "EXEC");
    client.pipeline("MULTI", "INCR a", "PUBLISH c 3", "PUBLISH c 4", "EXEC");
    await().until(() -> node.shards.getFirst().held() == 2);
    node.shards.getFirst().releaseAll();
    for (int i = 1; i <= 2; i++) {
      client.expectNext("OK").expectNext("QUEUED").expectNext("QUEUED").expectNext("QUEUED");
      client.expectNext("[" + i + ", 0, 0]");
    }
    assertThat(published).containsExactly("1", "2", "3", "4");
  }

  @Test
  void transactionOfAClosedConnectionFinishesWithoutSubscribing() {
    onPublish(text -> {
      node.nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
      session.connection().abort();
    });
    List<String> commands = new ArrayList<>(Collections.nCopies(5, "PUBLISH c m"));
    commands.addAll(List.of("SUBSCRIBE c", "PUBLISH c last"));
    queue(commands);
    client.pipeline("EXEC");
    await().until(() -> published.contains("last") && node.context.clients().count() == 0);
    try (RespClient other = node.connect()) {
      other.expect("PUBSUB CHANNELS", "[]");
    }
  }

  @Test
  void yieldingTransactionLosesRevokedPermissions() {
    logInWith("+@all ~* &*");
    client.expect("ACL SETUSER bob on >secret +@all ~* resetchannels &c", "OK");
    CompletableFuture<Integer> unused = slowPublishesInFirstPass();
    // AUTH changes the connection's permissions at a known point; each PUBLISH ends a pass.
    queue(List.of("AUTH bob secret", "PUBLISH c 1", "PUBLISH secret 2", "PUBLISH c 3"));
    assertThat(client.call("EXEC")).contains("NOPERM");
    assertThat(published).containsExactly("1", "3");
  }

  @Test
  void transactionThatYieldsStillCountsAsRequestMemory() {
    List<Long> heldBytes = new CopyOnWriteArrayList<>();
    onPublish(text -> {
      node.nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
      heldBytes.add(node.context.requestMemory().heldBytes());
      session.connection().abort();
    });
    queue(Collections.nCopies(10, "PUBLISH c " + "m".repeat(100_000)));
    client.pipeline("EXEC");
    await().until(() -> heldBytes.size() == 10 && node.context.requestMemory().heldBytes() == 0);
    assertThat(heldBytes.getLast()).isGreaterThan(1_000_000);
  }

  @Test
  void pipelineOfSlowPublishesYields() {
    CompletableFuture<Integer> inFirstPass = slowPublishesInFirstPass();
    client.pipeline("PUBLISH c 1", "PUBLISH c 2", "PUBLISH c 3");
    client.expectNext("0").expectNext("0").expectNext("0");
    assertThat(inFirstPass.join()).isEqualTo(1);
  }

  @Test
  void infoRepliesOfATransactionAreBuiltInSeparatePasses() {
    CompletableFuture<Boolean> doneInOnePass = new CompletableFuture<>();
    ConnectionLoop loop = session.connection().loop();
    // The inner task follows those that the INFO commands queue.
    onPublish(text ->
        loop.execute(
            () -> loop.execute(() -> doneInOnePass.complete(session.replyQueue().isEmpty()))));
    queue(List.of("PUBLISH c m", "INFO cluster", "INFO cluster", "INFO cluster"));
    assertThat(client.call("EXEC").split("cluster_enabled:1", -1)).hasSize(4);
    assertThat(doneInOnePass.join()).isFalse();
  }

  @Test
  void listingChannelsDoesNotCopyTheirNames() {
    try (RespClient listener = node.connect()) {
      listener.call("SUBSCRIBE " + "c".repeat(900_000));
      client.expect("PUBSUB CHANNELS x", "[]"); // loads the classes
      long before = allocatedOnLoop();
      client.expect("PUBSUB CHANNELS x", "[]");
      assertThat(allocatedOnLoop() - before).isLessThan(200_000);
    }
  }
}
