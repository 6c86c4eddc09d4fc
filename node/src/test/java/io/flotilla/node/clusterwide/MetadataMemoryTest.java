package io.flotilla.node.clusterwide;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.acl.ClusterUsers;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.testing.redis.RespSocket;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Grows the metadata in its costliest forms until it is refused, and measures the live heap. */
final class MetadataMemoryTest {
  /** The metadata may take a third. */
  private static final long POOL_BYTES = 36 << 20;

  /** Other threads and lazily loaded classes also change the heap. */
  private static final long TOLERANCE_BYTES = 1 << 20;

  @AutoClose private final TestNode node = TestNode.leading(1);
  @AutoClose private final RespClient client = node.connect();
  private final MemoryPool pool = node.cluster.pool;

  /** A command that adds a new object for each number. */
  record Form(String name, IntFunction<String[]> command) {
    @Override
    public String toString() {
      return name;
    }
  }

  static Stream<Form> forms() {
    return Stream.of(
        user("key patterns", each(4000, "~#")),
        user("channel patterns", each(4000, "&#")),
        user("first arguments", each(1000, "+select|#")),
        user("selectors", each(1000, "(~#)")),
        user("full selectors", each(500, "(~# &# +get)")),
        user("passwords", each(900, ">#")),
        user("one long pattern", "~" + "k".repeat(60_000)),
        library("functions", "for i=1,1000 do redis.register_function('f#_'..i,function()end) end"),
        library(
            "descriptions",
            "local d='d' for i=1,15 do d=d..d end"
                + " redis.register_function{function_name='f#',callback=function()end,description=d}"),
        library(
            "closures",
            "redis.register_function('f#',function() return {"
                + "function()end,".repeat(2000)
                + "} end)"),
        index("fields", "SCHEMA " + each(256, "# TAG")),
        index("prefixes", "PREFIX 3000 " + each(3000, "#") + " SCHEMA t TAG"),
        index("stop words", "STOPWORDS 3000 " + each(3000, "#") + " SCHEMA t TAG"),
        index("a filter", "FILTER " + "@t+".repeat(50) + "1 SCHEMA " + each(99, "# TAG")),
        index("paths", "ON JSON SCHEMA $" + ".a".repeat(5000) + " AS t TAG"),
        index("patterns", "ON JSON SCHEMA " + each(10, "$[?(@.a=~'a{400}')] AS # TAG")));
  }

  private static String each(int count, String template) {
    return IntStream.range(0, count)
        .mapToObj(i -> template.replace("#", Integer.toString(i, 36)))
        .collect(joining(" "));
  }

  private static Form user(String name, String rules) {
    return new Form("users with " + name, i -> ("ACL SETUSER u" + i + " " + rules).split(" "));
  }

  private static Form library(String name, String code) {
    return new Form(
        "libraries with " + name,
        i ->
            new String[] {
              "FUNCTION", "LOAD", "#!lua name=l" + i + "\n" + code.replace("#", "" + i)
            });
  }

  private static Form index(String name, String definition) {
    return new Form("indexes with " + name, i -> ("FT.CREATE i" + i + " " + definition).split(" "));
  }

  private String call(String... command) {
    client.raw(RespSocket.encode(command));
    return client.reply();
  }

  @BeforeEach
  void limitThePool() {
    pool.resize(POOL_BYTES);
  }

  private static long liveBytes() {
    System.gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  private long reservedBytes() {
    node.cluster.memory().update();
    return pool.reservedBytes(MemoryUse.METADATA);
  }

  /** Returns the first error. */
  private String fill(Form form, int first) {
    return IntStream.range(first, 1000)
        .mapToObj(i -> call(form.command().apply(i)))
        .filter(reply -> reply.startsWith("(error)"))
        .findFirst()
        .orElseThrow();
  }

  @ParameterizedTest
  @MethodSource("forms")
  void reservationBoundsTheHeapAndThePoolBoundsTheReservation(Form form) {
    assertThat(call(form.command().apply(0))).doesNotStartWith("(error)");
    long reservedBefore = reservedBytes();
    long liveBefore = liveBytes();

    assertThat(fill(form, 1))
        .containsAnyOf("OOM this change needs", "compiled size of all", "at most 256 libraries");

    assertThat(reservedBytes()).isBetween(POOL_BYTES / 6, POOL_BYTES / 3);
    assertThat(liveBytes() - liveBefore)
        .isLessThan(reservedBytes() - reservedBefore + TOLERANCE_BYTES);
  }

  @Test
  void accessCanBeRevokedAndMetadataDeletedOnAFullHeap() {
    client.expect("ACL SETUSER app on >old ~app:* +@all", "OK");
    client.expect("FT.CREATE small SCHEMA t TAG", "OK");
    assertThat(call(library("", "redis.register_function('f',function()end)").command().apply(0)))
        .contains("l0");
    assertThat(fill(user("", each(4000, "~#")), 0)).startsWith("(error) OOM");
    pool.addData(POOL_BYTES);
    MetadataState full = node.cluster.metadata();
    long reservedWhenFull = reservedBytes();

    assertThat(client.call("ACL SETUSER other")).startsWith("(error) OOM");
    assertThat(client.call("FT.CREATE other SCHEMA t TAG")).startsWith("(error) OOM");
    assertThat(node.cluster.metadata()).isEqualTo(full);

    client
        .expect("ACL SETUSER app >new", "OK")
        .expect("ACL SETUSER app <old off", "OK")
        .expect("ACL DELUSER u0", "1")
        .expect("FT.DROPINDEX small", "OK")
        .expect("FUNCTION DELETE l0", "OK");
    assertThat(reservedBytes()).isLessThan(reservedWhenFull - (512 << 10));
  }

  @Test
  void fileOfUsersThatDoesNotFitChangesNothing() {
    ClusterUsers users =
        new ClusterUsers(node.cluster, any -> true, () -> "", ClusterUsers.TIMEOUT);
    String rules = each(4000, "~#");
    String file =
        IntStream.range(0, 40).mapToObj(i -> "user u" + i + " " + rules).collect(joining("\n"));

    assertThatThrownBy(() -> users.load(file, false))
        .hasMessageMatching("ERR line \\d+: this change needs \\d+ bytes .*");
    assertThat(node.cluster.metadata().getUsersList()).isEmpty();
  }

  @Test
  void tooManyRulesAreRejectedBeforeTheyAreParsed() {
    assertThat(client.call("ACL SETUSER u " + each(50_000, "~#")))
        .isEqualTo("(error) ERR a user's rules may have at most 65536 bytes");
  }

  @Test
  void idleConnectionsRetainNoOutdatedRules() {
    String rules = " on nopass +@all resetkeys " + each(4000, "~#");
    List<RespClient> idle = Stream.generate(node::connect).limit(20).toList();
    try {
      long liveBefore = 0;
      for (int i = 0; i < idle.size(); i++) {
        client.expect("ACL SETUSER u" + rules + " ~version:" + i, "OK");
        idle.get(i).expect("AUTH u any", "OK").expect("PING", "PONG");
        liveBefore = i == 0 ? liveBytes() : liveBefore;
      }

      assertThat(liveBytes() - liveBefore).isLessThan(2 * TOLERANCE_BYTES);
    } finally {
      idle.forEach(RespClient::close);
    }
  }
}
