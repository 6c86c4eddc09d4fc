package io.flotilla.node.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.peer.LinkStatus;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Who was told that he has subscribed must hear what other nodes publish, once and in order, even
 * if the link between them breaks; or be closed. Over real sockets, from client to client.
 */
final class MessagesBetweenNodesTest {
  private static final NodeId HERE = node(1);
  private static final NodeId THERE = node(2);

  private final EventLoops loops = new EventLoops(1);
  private final TestNode here = TestNode.leading(1);
  private final TestNode there = TestNode.leading(1);
  private final List<PeerMesh> meshes = new ArrayList<>();
  private final PeerMesh met = mesh(THERE);
  private final PeerMesh links = mesh(HERE).beside("link for messages");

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
              ClusterSecret.NONE);
      meshes.add(mesh);
      return mesh;
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @BeforeEach
  void serve() {
    MessageReceiver.serve(met, there.exchange);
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
    MessageSender sender = new MessageSender();
    here.others = sender;
    sender.connect(loops.home(), links, 7);
  }

  private void join() {
    links.peers(() -> Map.of(THERE, List.of(met.address())));
    awaitLink(LinkStatus.State.UP);
  }

  /** The other node is looked for where it is not. */
  private void part() {
    InetSocketAddress nobody =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), TestPorts.one());
    links.peers(() -> Map.of(THERE, List.of(nobody)));
    await()
        .until(() -> {
          LinkStatus link = links.link(THERE);
          return link != null && link.address().endsWith(":" + nobody.getPort());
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
  void whatOneNodePublishesIsHeardAtTheOtherInOrder() {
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
      String novel = "word,".repeat(200_000);
      publisher.expect("PUBLISH news " + novel, "0").expect("PUBLISH news end", "0");
      listener.expectNext("[\"message\", \"news\", \"" + novel + "\"]");
      listener.expectNext("[\"message\", \"news\", \"end\"]");
    }
  }

  @Test
  void aBrokenLinkLosesNothingAndRepeatsNothing() {
    connect();
    try (RespClient publisher = here.connect();
        RespClient listener = there.connect()) {
      listener.expect("PSUBSCRIBE n*", "[\"psubscribe\", \"n*\", 1]");
      int said = 0;
      for (int times = 0; times < 3; times++) {
        publisher.expect("PUBLISH news " + said++, "0");
        join();
        publisher.expect("PUBLISH news " + said++, "0");
        part();
      }
      publisher.expect("PUBLISH news " + said++, "0");
      join();
      for (int i = 0; i < said; i++) {
        listener.expectNext("[\"pmessage\", \"n*\", \"news\", \"" + i + "\"]");
      }
    }
  }

  @Test
  void whoseNodeWasAwayForTooLongIsClosedInsteadOfMissingSomething() {
    MessageSender forgetful = new MessageSender(10 * MessageLog.cost(100));
    forgetful.connect(loops.home(), links, 7);
    join();
    try (RespClient listener = there.connect();
        RespClient other = there.connect()) {
      listener.expect("SUBSCRIBE news", "[\"subscribe\", \"news\", 1]");
      forgetful.publish(Ascii.bytes("news"), new byte[] {'a'});
      listener.expectNext("[\"message\", \"news\", \"a\"]");
      part();
      for (int i = 0; i < 50; i++) {
        forgetful.publish(Ascii.bytes("news"), new byte[100]);
      }
      join();
      listener.readToEnd();
      other.expect("PING", "PONG");
      await().until(() -> other.call("PUBSUB NUMSUB news").equals("[\"news\", 0]"));
      await().untilAsserted(() -> assertThat(there.exchange.listeningNanos()).isZero());
    }
  }
}
