package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.RespConnection;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Queries on three nodes with three shards. Each test has its own index and prefix. */
@Tag("cluster")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // initialized before the tests
final class SearchClusterTest {
  private NodesInProcess nodes;

  @BeforeAll
  void start(@TempDir Path directory) throws InterruptedException {
    nodes =
        new NodesInProcess(directory, 3)
            .with("cluster.shards", "3")
            .withStableLeaders()
            .withPlainPorts();
    nodes.startAll();
  }

  @AfterAll
  void stop() {
    nodes.close();
  }

  private RespConnection connect(String node, String port) {
    return new RespConnection(nodes.port(node, port), Duration.ofSeconds(90));
  }

  private static Reply call(RespConnection client, String line) {
    return client.call(Notation.arguments(line));
  }

  private static List<? extends Reply> elements(Reply reply) {
    assertThat(reply).isInstanceOf(Reply.Array.class);
    return ((Reply.Array) reply).elements();
  }

  private static void create(RespConnection client, String name, int documents, String body) {
    assertThat(call(client, "FT.CREATE %s PREFIX 1 %s: SCHEMA n NUMERIC".formatted(name, name)))
        .isEqualTo(Reply.OK);
    for (int i = 0; i < documents; i++) {
      client.send(Notation.arguments("HSET %s:%d n %d body %s".formatted(name, i, i, body)));
    }
    client.flush();
    for (int i = 0; i < documents; i++) {
      assertThat(client.receive()).isEqualTo(Reply.integer(2));
    }
  }

  private static void assertFindsAll(RespConnection client, String name, int documents) {
    List<? extends Reply> reply =
        elements(
            call(client, "FT.SEARCH " + name + " * NOCONTENT SORTBY n LIMIT 0 9999 TIMEOUT 60000"));
    assertThat(reply.stream().skip(1).map(key -> Ascii.text(((Reply.Bulk) key).bytes())))
        .containsExactlyElementsOf(
            IntStream.range(0, documents).mapToObj(i -> name + ":" + i).toList());
    assertThat(reply.getFirst()).isEqualTo(Reply.integer(documents));
  }

  private Stream<ShardReplica> replicas(String node) {
    return requireNonNull(nodes.node(node).member()).shards().shards().stream();
  }

  @Test
  void pipelinedSearchSeesEarlierWritesAndNoLaterOnes() {
    try (RespConnection client = connect("n2", "plain")) {
      create(client, "order", 0, "");
      for (int i = 0; i < 50; i++) {
        client.send(Notation.arguments("HSET order:" + i + " n 1"));
        client.send(Notation.arguments("FT.SEARCH order * LIMIT 0 0 TIMEOUT 60000"));
      }
      client.flush();
      for (int i = 1; i <= 50; i++) {
        assertThat(client.receive()).isEqualTo(Reply.ONE);
        assertThat(client.receive()).isEqualTo(Reply.array(Reply.integer(i)));
      }
    }
  }

  /** The query would compute for minutes. It runs first, because cursors also hold memory. */
  @Test
  @Order(1)
  void searchOfAClientThatHasGoneStopsOnEveryNode() throws IOException {
    try (RespConnection writer = connect("n1", "plain")) {
      create(writer, "gone", 600, "x".repeat(10_000));
      assertFindsAll(writer, "gone", 600);
    }
    await().until(this::searchBytes, bytes -> bytes.stream().allMatch(each -> each == 0));
    String filter = " FILTER " + "strlen(upper(@body))+".repeat(50) + "1>0";
    try (Socket client = new Socket(InetAddress.getLoopbackAddress(), nodes.port("n2", "plain"))) {
      client.setSoLinger(true, 0);
      String query = "FT.AGGREGATE gone * TIMEOUT 0 LOAD 1 @body" + filter.repeat(50) + "\r\n";
      client.getOutputStream().write(Ascii.bytes(query));
      await()
          .until(this::searchBytes, bytes -> bytes.stream().filter(each -> each > 0).count() > 1);
    }
    await().until(this::searchBytes, bytes -> bytes.stream().allMatch(each -> each == 0));
  }

  /** A client that closes its socket in the ordinary way only ends its input. */
  @Test
  @Order(1)
  void endOfInputStopsAllSearchesOfATransaction() throws IOException {
    try (RespConnection writer = connect("n1", "plain")) {
      create(writer, "left", 600, "x".repeat(10_000));
    }
    String filter = " FILTER " + "strlen(upper(@body))+".repeat(50) + "1>0";
    String query = "FT.AGGREGATE left * TIMEOUT 0 LOAD 1 @body" + filter.repeat(50) + "\r\n";
    try (Socket client = new Socket(InetAddress.getLoopbackAddress(), nodes.port("n2", "plain"))) {
      client.getOutputStream().write(Ascii.bytes("MULTI\r\n" + query.repeat(3) + "EXEC\r\n"));
      await()
          .during(Duration.ofMillis(500))
          .until(this::searchBytes, bytes -> bytes.stream().filter(each -> each > 0).count() > 1);
      client.shutdownOutput();
      assertThat(Ascii.text(client.getInputStream().readAllBytes()))
          .endsWith("*3\r\n" + "-Timeout limit was reached\r\n".repeat(3));
    }
  }

  /** It runs before the tests that leave cursors. */
  @Test
  @Order(2)
  void deepPagesAndCursorsFetchTheirContentAndReleaseTheirViews() {
    String body = "x".repeat(6000);
    try (RespConnection client = connect("n2", "plain")) {
      create(client, "deep", 200, body);
      assertThat(
              Notation.inline(
                  call(client, "FT.SEARCH deep * SORTBY n LIMIT 150 1 RETURN 1 n TIMEOUT 60000")))
          .isEqualTo("[200, \"deep:150\", [\"n\", \"150\"]]");
      String aggregate =
          "FT.AGGREGATE deep * TIMEOUT 60000 LOAD 1 body SORTBY 2 @n ASC MAX 200 WITHCURSOR COUNT 1";
      Reply deleted = elements(call(client, aggregate)).getLast();
      Reply read = elements(call(client, aggregate)).getLast();
      call(client, "FT.CURSOR DEL deep " + Notation.inline(deleted));
      call(client, "DEL deep:199");
      List<? extends Reply> rows =
          elements(
              elements(call(client, "FT.CURSOR READ deep " + Notation.inline(read) + " COUNT 999"))
                  .getFirst());
      assertThat(rows).hasSize(200);
      assertThat(Notation.inline(rows.getLast()))
          .isEqualTo("[\"body\", \"x\"*6000, \"n\", \"199\"]");
    }
    await().until(this::searchBytes, bytes -> bytes.stream().allMatch(each -> each == 0));
  }

  @Test
  void hybridSearchRanksTheDocumentsOfAllShards() {
    try (RespConnection client = connect("n1", "plain")) {
      call(
          client,
          "FT.CREATE hybrid PREFIX 1 hybrid: SCHEMA t TEXT v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2");
      for (char vector = 'a'; vector <= 'z'; vector++) {
        call(
            client,
            "HSET hybrid:%c v %c t %s".formatted(vector, vector, vector == 'c' ? "boat" : "car"));
      }
      Reply reply =
          call(
              client,
              "FT.HYBRID hybrid SEARCH boat VSIM @v $q LOAD 1 @v LIMIT 0 3 PARAMS 2 q a TIMEOUT 60000");
      assertThat(Notation.inline(elements(reply).get(3)))
          .isEqualTo("[[\"v\", \"c\"], [\"v\", \"a\"], [\"v\", \"b\"]]");
    }
  }

  private List<Long> searchBytes() {
    return nodes.names().stream()
        .map(node -> requireNonNull(nodes.node(node).member()).shards().heap().pool())
        .map(pool -> pool.reservedBytes(MemoryUse.SEARCH))
        .toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "client"})
  void searchInATransactionSeesItsEarlierWrites(String port) {
    String name = "multi" + port;
    try (RespConnection client = connect("n3", port)) {
      call(client, "MULTI");
      call(client, "FT.CREATE %s PREFIX 1 %s: SCHEMA t TEXT".formatted(name, name));
      int writes = port.equals("plain") ? 10 : 0;
      for (int i = 0; i < writes; i++) {
        call(client, "HSET %s:%d t boat".formatted(name, i));
      }
      call(client, "FT.SEARCH " + name + " boat LIMIT 0 0 TIMEOUT 60000");

      List<? extends Reply> replies = elements(call(client, "EXEC"));
      assertThat(replies.getFirst()).isEqualTo(Reply.OK);
      assertThat(replies.get(writes + 1)).isEqualTo(Reply.array(Reply.integer(writes)));
      if (writes > 0) {
        call(client, "MULTI");
        call(client, "FT.SEARCH " + name + " boat LIMIT 0 0 TIMEOUT 60000");
        call(client, "INCR searches");
        assertThat(call(client, "EXEC"))
            .as("a later write to another key")
            .isEqualTo(Reply.array(Reply.array(Reply.integer(writes)), Reply.ONE));
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "DBSIZE",
        "KEYS whole:*",
        "FT.SEARCH whole * LIMIT 0 0",
        "FT.AGGREGATE whole * GROUPBY 0 REDUCE COUNT 0"
      })
  void listingsNeverShowPartOfARenameAcrossShards(String listing) throws Exception {
    int writers = 6;
    AtomicBoolean done = new AtomicBoolean();
    AtomicInteger renames = new AtomicInteger();
    try (RespConnection client = connect("n2", "plain");
        ExecutorService threads = Executors.newCachedThreadPool()) {
      create(client, "whole", writers, "x");
      assertFindsAll(client, "whole", writers);
      Function<Reply, Object> summary =
          reply -> listing.startsWith("KEYS") ? elements(reply).size() : Notation.inline(reply);
      Object expected = summary.apply(call(client, listing));
      List<Future<?>> running = new ArrayList<>();
      for (int i = 0; i < writers; i++) {
        String key = "whole:" + i;
        String node = "n" + (1 + i % 3);
        running.add(threads.submit(() -> renameUntil(done, node, key, renames)));
      }
      try {
        for (int i = 0;
            i < 100 || (renames.get() < 200 && running.stream().noneMatch(Future::isDone));
            i++) {
          assertThat(summary.apply(call(client, listing))).isEqualTo(expected);
        }
      } finally {
        done.set(true);
      }
      for (Future<?> each : running) {
        each.get();
      }
      assertThat(call(client, "FT.DROPINDEX whole DD")).isEqualTo(Reply.OK);
    }
  }

  /** Moves a key through the shards, and back to its name. */
  private void renameUntil(AtomicBoolean done, String node, String key, AtomicInteger renames) {
    List<String> names = List.of(key, key + "{a}", key + "{b}", key + "{c}", key);
    try (RespConnection writer = connect(node, "plain")) {
      while (!done.get()) {
        for (int i = 1; i < names.size(); i++) {
          assertThat(call(writer, "RENAME " + names.get(i - 1) + " " + names.get(i)))
              .isEqualTo(Reply.OK);
          renames.incrementAndGet();
        }
      }
    }
  }

  @Test
  void searchesAddNoLogEntries() {
    try (RespConnection writer = connect("n1", "plain");
        RespConnection client = connect("n3", "client")) {
      create(writer, "reads", 10, "x");
      LongSupplier entries =
          () ->
              replicas("n1")
                  .mapToLong(each -> each.onLoop(ShardStateMachine::appliedIndex).join())
                  .sum();
      long before = entries.getAsLong();
      for (int i = 0; i < 100; i++) {
        assertFindsAll(client, "reads", 10);
      }
      assertThat(entries.getAsLong() - before)
          .as("the setup's last entries at most")
          .isLessThan(30);
    }
  }

  @Test
  void resultCanExceedAFrameBetweenNodes() {
    String body = "x".repeat(500_000);
    try (RespConnection client = connect("n1", "plain")) {
      create(client, "{large}", 12, body);
    }
    for (String node : nodes.names()) {
      try (RespConnection client = connect(node, "client")) {
        List<? extends Reply> reply =
            elements(call(client, "FT.SEARCH {large} * RETURN 1 body LIMIT 0 99 TIMEOUT 60000"));
        assertThat(reply).hasSize(25);
        assertThat(((Reply.Bulk) elements(reply.getLast()).getLast()).bytes())
            .isEqualTo(Ascii.bytes(body));
      }
    }
  }

  @Test
  void cursorWorksAtAnyNodeForItsUserOnly() {
    try (RespConnection first = connect("n1", "plain");
        RespConnection second = connect("n2", "client")) {
      create(first, "rows", 5, "x");
      Reply opened =
          call(
              first,
              "FT.AGGREGATE rows * TIMEOUT 60000 LOAD 1 @n SORTBY 2 @n ASC WITHCURSOR COUNT 2");
      String read = "FT.CURSOR READ rows " + ((Reply.Int) elements(opened).getLast()).value();
      call(first, "ACL SETUSER other on nopass ~* +@search");
      assertThat(call(first, "AUTH other any")).isEqualTo(Reply.OK);
      assertThat(Notation.inline(call(first, read))).contains("Cursor not found");
      assertThat(Notation.inline(call(second, read + " COUNT 1")))
          .contains("\"2\"")
          .doesNotContain("\"3\"");
      assertThat(elements(call(second, read + " COUNT 9")).getLast()).isEqualTo(Reply.ZERO);
      assertThat(Notation.inline(call(second, read))).contains("Cursor not found");
    }
  }

  @Test
  void userNeedsOneSelectorForTheCommandAndEveryKeyOfThePrefix() {
    List<String> allowed =
        List.of("~acl:*", "%R~a*", "%R~*", "~?c[k-m]*", "-@all (+ft.search ~acl:*)");
    List<String> denied = List.of("~acl:", "~acl:1*", "%W~acl:*", "~acl[:*", "~*:", "(+get ~*)");
    try (RespConnection admin = connect("n1", "plain");
        RespConnection user = connect("n1", "client")) {
      create(admin, "acl", 1, "x");
      for (String rules : Stream.concat(allowed.stream(), denied.stream()).toList()) {
        assertThat(call(admin, "ACL SETUSER u reset on nopass +@search " + rules))
            .isEqualTo(Reply.OK);
        call(user, "AUTH u any");
        assertThat(Notation.inline(call(user, "FT.SEARCH acl * TIMEOUT 60000")))
            .as(rules)
            .contains(allowed.contains(rules) ? "acl:0" : "NOPERM");
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "client"})
  void droppingDocumentsSparesKeysThatBecomeStrings(String port) {
    try (RespConnection writer = connect("n1", "plain");
        RespConnection dropper = connect("n2", port)) {
      create(writer, port, 400, "x");
      assertFindsAll(dropper, port, 400);
      dropper.send(Notation.arguments("FT.DROPINDEX " + port + " DD"));
      dropper.flush();
      for (int i = 0; i < 100; i++) {
        assertThat(call(writer, "SET " + port + ":" + i + " kept")).isEqualTo(Reply.OK);
      }
      assertThat(dropper.receive()).isEqualTo(Reply.OK);
      assertThat(elements(call(writer, "KEYS " + port + ":*")).size()).isEqualTo(100);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "client"})
  void onlyDocumentsAreReadAndDeletedByKey(String port) {
    try (RespConnection writer = connect("n1", "plain");
        RespConnection client = connect("n2", port)) {
      String name = "get" + port;
      Function<String, String> run = line -> Notation.inline(call(client, line.replace("#", name)));
      create(writer, name, 3, "x");
      call(writer, "HSET " + name + ":invalid n x");
      call(writer, "HSET " + name + ":large body " + "x".repeat(600_000));
      assertThat(run.apply("FT.MGET # #:2 #:invalid #:9 #:2"))
          .isEqualTo(
              "[[\"n\", \"2\", \"body\", \"x\"], nil, nil, [\"n\", \"2\", \"body\", \"x\"]]");
      assertThat(run.apply("FT.MGET # #:large #:large #:large")).contains("repeated documents");
      assertThat(run.apply("FT.GET # #:1")).isEqualTo("[\"n\", \"1\", \"body\", \"x\"]");
      assertThat(
              Stream.of("FT.DEL # #:1", "FT.DEL # #:1 DD", "FT.GET # #:1", "FT.DEL # #:invalid")
                  .map(run))
          .containsExactly("1", "0", "nil", "0");
      assertThat(call(writer, "EXISTS %s:1 %s:invalid".formatted(name, name))).isEqualTo(Reply.ONE);
    }
  }

  @Test
  void documentsAppearOnceWhileSlotsMove() {
    IntFunction<ClusterView.Shard> owner =
        slot -> requireNonNull(nodes.node("n1").views().get().shardOf(slot));
    Function<ClusterView.Shard, String> leader =
        shard ->
            nodes.names().stream()
                .filter(node ->
                    replicas(node)
                        .anyMatch(each -> each.isLeading() && each.group().equals(shard.group())))
                .findAny()
                .orElse("");
    await()
        .until(() ->
            nodes.names().stream()
                .allMatch(node -> replicas(node).anyMatch(ShardReplica::isLeading)));
    ClusterView.Shard destination = owner.apply(16_000);
    try (RespConnection client = connect("n3", "plain");
        RespConnection admin = connect(leader.apply(owner.apply(0)), "client")) {
      create(client, "moves", 500, "x");
      String target = nodes.node(leader.apply(destination)).self().getId();
      assertThat(call(admin, "CLUSTER MIGRATESLOTS SLOTSRANGE 0 4000 NODE " + target))
          .isEqualTo(Reply.OK);
      while (!owner.apply(4000).id().equals(destination.id())) {
        assertFindsAll(client, "moves", 500);
      }
      assertFindsAll(client, "moves", 500);
    }
  }

  @Test
  @Order(Integer.MAX_VALUE - 2)
  void nodeThatRestoresIndexesIsNoTargetForAFitLeader() {
    RunningNode source = nodes.node("n1");
    ClusterMember member = requireNonNull(source.member());
    GroupId group = requireNonNull(source.views().get().shardOf(16_000)).group();
    NodeId target = requireNonNull(nodes.node("n3").member()).raft().self();
    Callable<String> obstacle =
        () -> requireNonNullElse(source.health().transferObstacle(member, group, target), "");
    try {
      nodes.names().forEach(node -> nodes.node(node).health().setRestoresIndexes(() -> true));
      NodeId other = requireNonNull(nodes.node("n2").member()).raft().self();
      await().until(() -> source.health().reportOf(member, other).restoresIndexes());
      await().until(obstacle, "has not caught up with its search indexes"::equals);
      nodes.node("n3").health().setRestoresIndexes(() -> false);
      await().until(obstacle, String::isEmpty);
    } finally {
      nodes.names().forEach(node -> nodes.node(node).health().setRestoresIndexes(() -> false));
    }
  }

  @Test
  @Order(Integer.MAX_VALUE - 1)
  void restartedNodeCatchesUpAndDeletesDroppedIndexes() throws InterruptedException {
    try (RespConnection client = connect("n1", "plain")) {
      create(client, "kept", 30, "x");
      create(client, "dropped", 30, "x");
      int indexes = elements(call(client, "FT._LIST")).size();
      await().until(() -> indexDirectories("n2") == 3L * indexes);
      nodes.stop("n2");
      call(client, "DEL kept:28 kept:29");
      assertThat(call(client, "FT.DROPINDEX dropped")).isEqualTo(Reply.OK);
      assertFindsAll(client, "kept", 28);
      nodes.start(List.of("n2"), nodes.names());
      await().until(() -> replicas("n2").anyMatch(ShardReplica::isLeading));
      assertFindsAll(client, "kept", 28);
      await().until(() -> indexDirectories("n2") == 3L * (indexes - 1));
    }
  }

  /** The documents are large, so the searches spend most of their time on fetching content. */
  @Test
  @Order(Integer.MAX_VALUE)
  void searchesAreCompleteAndCursorsFailIfTheNodeWithTheirContentStops() {
    try (RespConnection client = connect("n1", "plain")) {
      create(client, "lost", 60, "x".repeat(30_000));
      await().until(() -> replicas("n2").anyMatch(ShardReplica::isLeading));
      String search = "FT.SEARCH lost * SORTBY n LIMIT 0 60 TIMEOUT 60000";
      String complete = Notation.inline(call(client, search));
      assertThat(complete).startsWith("[60, ").contains("lost:59");
      Reply opened = call(client, "FT.AGGREGATE lost * TIMEOUT 60000 LOAD * WITHCURSOR COUNT 1");
      String read = "FT.CURSOR READ lost " + Notation.inline(elements(opened).getLast());

      CompletableFuture<Void> stop = CompletableFuture.runAsync(() -> nodes.stop("n2"));
      do {
        assertThat(Notation.inline(call(client, search))).isEqualTo(complete);
      } while (!stop.isDone());
      stop.join();

      assertThat(Notation.inline(call(client, read))).contains("Cursor is lost");
      assertThat(Notation.inline(call(client, read))).contains("Cursor not found");
    }
  }

  private long indexDirectories(String node) {
    Function<File, Stream<File>> children =
        parent -> Stream.ofNullable(parent.listFiles()).flatMap(Stream::of);
    return children
        .apply(nodes.directory(node).resolve("search").toFile())
        .flatMap(children)
        .count();
  }
}
