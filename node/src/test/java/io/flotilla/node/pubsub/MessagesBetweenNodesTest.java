package io.flotilla.node.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.peer.HistoryCheck;
import io.flotilla.node.peer.LinkStatus;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A confirmed subscriber must either receive what other nodes publish, once and in order, even
 * across link failures, or be closed. Tested end to end over real sockets.
 */
final class MessagesBetweenNodesTest {
  private static final NodeId HERE = node(1);
  private static final NodeId THERE = node(2);

  private final EventLoops loops = new EventLoops(1);
  private final TestNode here = TestNode.leading(1);
  private final TestNode there = TestNode.leading(1);
  private final List<PeerMesh> meshes = new ArrayList<>();
  private final PeerMesh receiverMesh = mesh(THERE);
  private final PeerMesh links = mesh(HERE).secondary("link for messages");

  private static NodeId node(int number) {
    return new NodeId("%040x".formatted(number));
  }

  private PeerMesh mesh(NodeId self) {
    try {
      PeerMesh mesh =
          PeerMesh.start(
              () -> "c".repeat(40),
              self,
              7,
              new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
              loops,
              PeerMesh.FRAME_BYTES_MAX,
              0,
              PortTls.PLAIN,
              ClusterSecret.NONE,
              HistoryCheck.NONE,
              TestDescriptors.ample().peer());
      meshes.add(mesh);
      return mesh.accept();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @BeforeEach
  void serve() {
    MessageReceiver.serve(receiverMesh, there.broker);
  }

  @AfterEach
  void close() {
    links.close();
    meshes.forEach(PeerMesh::close);
    here.close();
    there.close();
    loops.close();
  }

  private void connect() {
    MessageSender sender = new MessageSender(HeapPlan.ofProcess().pool());
    here.others = sender;
    sender.connect(loops.home(), links, 7);
  }

  private void join() {
    links.peers(() -> Map.of(THERE, List.of(receiverMesh.address())));
    awaitLink(LinkStatus.State.UP);
  }

  /** Disconnects by pointing the link at an unused address. */
  private void disconnect() {
    InetSocketAddress unused =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), TestPorts.one());
    links.peers(() -> Map.of(THERE, List.of(unused)));
    await()
        .until(() -> {
          LinkStatus link = links.link(THERE);
          return link != null && link.address().endsWith(":" + unused.getPort());
        });
  }

  private void awaitLink(LinkStatus.State state) {
    await()
        .until(() -> {
          LinkStatus link = links.link(THERE);
          return link != null && link.state() == state;
        });
  }

  @Test
  void messagesReachOtherNodeInOrder() {
    connect();
    join();
    try (RespClient publisher = here.connect();
        RespClient listener = there.connect()) {
      listener.expect("SUBSCRIBE news", "[\"subscribe\", \"news\", 1]");
      String[] pipeline = new String[1000];
      for (int i = 0; i < pipeline.length; i++) {
        pipeline[i] = "PUBLISH news " + i;
      }
      publisher.pipeline(pipeline);
      for (int i = 0; i < pipeline.length; i++) {
        publisher.expectNext("0");
        listener.expectNext("[\"message\", \"news\", \"" + i + "\"]");
      }
      String largeMessage = "word,".repeat(200_000);
      publisher.expect("PUBLISH news " + largeMessage, "0").expect("PUBLISH news end", "0");
      listener.expectNext("[\"message\", \"news\", \"" + largeMessage + "\"]");
      listener.expectNext("[\"message\", \"news\", \"end\"]");
    }
    await().until(() -> there.heap.pool().reservedBytes(MemoryUse.PUBSUB) == 0);
  }

  /** An older version accepts connections before it has registered its handlers. */
  @Test
  void messagesReachANodeThatIgnoredThePositionRequest() {
    PeerMesh starting = mesh(THERE);
    connect();
    links.peers(() -> Map.of(THERE, List.of(starting.address())));
    await().until(() -> starting.counters().framesUnknown() > 0);
    try (RespClient publisher = here.connect();
        RespClient listener = there.connect()) {
      listener.call("SUBSCRIBE news");
      publisher.expect("PUBLISH news 1", "0");
      MessageReceiver.serve(starting, there.broker);
      listener.expectNext("[\"message\", \"news\", \"1\"]");
    }
  }

  private void announceSubscriptions() {
    there.hasPlainPorts = true;
    there.plainPubSub.serve(receiverMesh);
    here.plainPubSub.connect(loops.home(), links);
    join();
  }

  @Test
  void subscribersCountOnAnotherNodeWhileTheLinkIsUp() {
    announceSubscriptions();
    try (RespClient subscriber = here.connectPlain();
        RespClient publisher = there.connectPlain()) {
      subscriber.call("SUBSCRIBE news");
      publisher.expect("PUBLISH news x", "0"); // An older node would not acknowledge the counts.
      here.hasPlainPorts = true;
      subscriber.call("PSUBSCRIBE n*");
      publisher.expect("PUBLISH news x", "2");

      disconnect();
      await().until(() -> publisher.call("PUBLISH news x").equals("0"));
      subscriber.call("PUNSUBSCRIBE");
      join();
      await().until(() -> publisher.call("PUBLISH news x").equals("1"));
    }
  }

  @ParameterizedTest
  @CsvSource({"50, 500000, 550000", "500, 0, 1100000"})
  void changedNamesAreReservedAndLimitedWhileTheLoopIsBusy(
      int names, long minBytes, long maxBytes) {
    here.hasPlainPorts = true;
    announceSubscriptions();
    CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    try (RespClient subscriber = here.connect();
        RespClient publisher = there.connectPlain()) {
      subscriber.call("SUBSCRIBE old");
      await().until(() -> publisher.call("PUBLISH old x").equals("1"));

      loops.home().execute(resumed::join);
      for (int i = 0; i < names; i++) {
        subscriber.call("SUBSCRIBE " + i + "x".repeat(10_000));
        subscriber.call("UNSUBSCRIBE " + i + "x".repeat(10_000));
      }
      subscriber.call("UNSUBSCRIBE old");
      subscriber.call("SUBSCRIBE new");
      assertThat(here.heap.pool().reservedBytes(MemoryUse.PUBSUB)).isBetween(minBytes, maxBytes);

      resumed.complete(true);
      await().until(() -> publisher.call("PUBLISH new x").equals("1"));
      publisher.expect("PUBLISH old x", "0");
      await().until(() -> here.heap.pool().reservedBytes(MemoryUse.PUBSUB) == 0);
    } finally {
      resumed.complete(true);
    }
  }

  @Test
  void confirmationWaitsForCountsThatTakeSeveralFrames() {
    here.hasPlainPorts = true;
    announceSubscriptions();
    try (RespClient subscriber = here.connectPlain();
        RespClient publisher = there.connectPlain()) {
      String name = "c".repeat(MessageLog.PART_BYTES);
      subscriber.call("SUBSCRIBE 1%1$s 2%1$s 3%1$s last".formatted(name));
      publisher.expect("PUBLISH last x", "1");
    }
  }

  @Test
  void pipelinedMessagesShareOneWaitThatOtherCommandsCannotOvertake() {
    here.freezeClock(); // A session that seems busy would yield between the messages.
    relayForPlainClients();
    CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    try (RespClient publisher = here.connectPlain();
        RespClient subscriber = here.connect();
        RespClient observer = here.connect()) {
      subscriber.call("SSUBSCRIBE a");
      loops.home().execute(resumed::join);
      publisher.pipeline("SPUBLISH a 1", "SPUBLISH a 2", "CLIENT SETNAME done");
      subscriber
          .expectNext("[\"smessage\", \"a\", \"1\"]")
          .expectNext("[\"smessage\", \"a\", \"2\"]");
      assertThat(observer.call("CLIENT LIST")).doesNotContain("name=done");

      resumed.complete(true);
      publisher.expectNext("1").expectNext("1").expectNext("OK");
    } finally {
      resumed.complete(true);
    }
  }

  private void relayForPlainClients() {
    here.hasPlainPorts = true;
    here.relayed.connect(loops.home(), links, 7);
    join();
  }

  @Test
  void onlyPlainSubscribersReceiveKeyspaceEventsOfOtherNodes() {
    relayForPlainClients();
    try (RespClient writer = here.connect();
        RespClient plain = there.connectPlain();
        RespClient cluster = there.connect()) {
      plain.call("SUBSCRIBE __keyevent@0__:set");
      cluster.call("SUBSCRIBE __keyevent@0__:set");
      writer.expect("CONFIG SET notify-keyspace-events E$", "OK").expect("SET a 1", "OK");
      plain.expectNext("[\"message\", \"__keyevent@0__:set\", \"a\"]");
      there.broker.publish(Ascii.bytes("__keyevent@0__:set"), Ascii.bytes("end"));
      cluster.expectNext("[\"message\", \"__keyevent@0__:set\", \"end\"]");
    }
  }

  /** An older node could not decode it. */
  @Test
  void nothingIsRelayedWithoutPlainPorts() {
    relayForPlainClients();
    try (RespClient publisher = here.connect();
        RespClient plain = there.connectPlain()) {
      plain.call("SSUBSCRIBE a");
      here.hasPlainPorts = false;
      publisher.expect("SPUBLISH a 1", "0");
      here.hasPlainPorts = true;
      publisher.expect("EVAL return(redis.call('spublish','a',2)) 1 a", "0");
      plain.expectNext("[\"smessage\", \"a\", \"2\"]");
    }
  }

  @Test
  void droppedKeyspaceEventsCloseOnlyTheirPlainSubscribersOnOtherNodes() {
    relayForPlainClients();
    try (RespClient writer = here.connect();
        RespClient plain = there.connectPlain();
        RespClient unaffected = there.connectPlain();
        RespClient cluster = there.connect()) {
      plain.call("SUBSCRIBE __keyevent@0__:del");
      unaffected.call("SUBSCRIBE other");
      cluster.call("PSUBSCRIBE *her");
      writer.expect("CONFIG SET notify-keyspace-events Ih", "OK");
      writer.expect("HSET " + "k".repeat(20_000) + " f v".repeat(1000), "1");
      assertThat(plain.isClosedByServer()).isTrue();
      there.broker.publish(Ascii.bytes("other"), Ascii.bytes("end"));
      unaffected.expectNext("[\"message\", \"other\", \"end\"]");
      cluster.expectNext("[\"pmessage\", \"*her\", \"other\", \"end\"]");
    }
  }

  @Test
  void keyspaceEventsDuringAnOutageCloseOnlyTheirPlainSubscribers() {
    MessageSender sender =
        new MessageSender(40 * MessageLog.cost(100), HeapPlan.ofProcess().pool());
    PlainRelay relay = new PlainRelay(sender, () -> true);
    sender.connect(loops.home(), links, 7);
    join();
    try (RespClient ofEvents = there.connectPlain();
        RespClient ofPattern = there.connectPlain();
        RespClient plain = there.connectPlain();
        RespClient cluster = there.connect()) {
      ofEvents.call("SUBSCRIBE __keyevent@0__:set");
      ofPattern.call("PSUBSCRIBE __*:del");
      plain.call("PSUBSCRIBE n*");
      cluster.call("SUBSCRIBE news");
      disconnect();
      for (int i = 0; i < 100; i++) {
        if (i % 50 == 0) {
          sender.publish(Ascii.bytes("news"), Ascii.bytes("" + i));
        }
        relay.keyspaceEvent(Ascii.bytes("__keyevent@0__:set"), new byte[100]);
        CompletableFuture.runAsync(() -> {}, loops.home()::execute).join();
      }
      join();

      for (int i : List.of(0, 50)) {
        cluster.expectNext("[\"message\", \"news\", \"" + i + "\"]");
        plain.expectNext("[\"pmessage\", \"n*\", \"news\", \"" + i + "\"]");
      }
      assertThat(ofEvents.isClosedByServer()).isTrue();
      assertThat(ofPattern.isClosedByServer()).isTrue();
    }
  }

  @Test
  void reconnectCausesNoLossOrDuplicates() {
    connect();
    try (RespClient publisher = here.connect();
        RespClient listener = there.connect()) {
      listener.expect("PSUBSCRIBE n*", "[\"psubscribe\", \"n*\", 1]");
      int published = 0;
      for (int times = 0; times < 3; times++) {
        publisher.expect("PUBLISH news " + published++, "0");
        join();
        publisher.expect("PUBLISH news " + published++, "0");
        disconnect();
      }
      publisher.expect("PUBLISH news " + published++, "0");
      join();
      for (int i = 0; i < published; i++) {
        listener.expectNext("[\"pmessage\", \"n*\", \"news\", \"" + i + "\"]");
      }
    }
  }

  @Test
  void subscriberIsClosedWhenMessagesAreLost() {
    MessageSender smallLogSender =
        new MessageSender(10 * MessageLog.cost(100), HeapPlan.ofProcess().pool());
    smallLogSender.connect(loops.home(), links, 7);
    join();
    try (RespClient listener = there.connect();
        RespClient other = there.connect()) {
      listener.expect("SUBSCRIBE news", "[\"subscribe\", \"news\", 1]");
      smallLogSender.publish(Ascii.bytes("news"), new byte[] {'a'});
      listener.expectNext("[\"message\", \"news\", \"a\"]");
      disconnect();
      for (int i = 0; i < 50; i++) {
        smallLogSender.publish(Ascii.bytes("news"), new byte[100]);
      }
      join();
      listener.readToEnd();
      other.expect("PING", "PONG");
      await().until(() -> other.call("PUBSUB NUMSUB news").equals("[\"news\", 0]"));
      await().untilAsserted(() -> assertThat(there.broker.listeningNanos()).isZero());
    }
  }
}
