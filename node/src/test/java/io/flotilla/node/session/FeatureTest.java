package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestTimeouts;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Features are built outside the session, on its extension points. A small feature that uses all of
 * them shows that each guarantee holds without changing the session.
 */
class FeatureTest {
  private static final List<CommandGroup> COMMANDS =
      List.of(
          CommandGroup.of(
              "test",
              AclCategory.CONNECTION,
              List.of(
                  List.of(
                      CommandSpec.node("HEAR channel [channel ...]")
                          .summary("Answers once a channel."),
                      CommandSpec.node("LINGER").summary("Waits until the test answers.")))));

  /**
   * A test feature that subscribes to channels, blocks clients, and denies a command chosen by the
   * test.
   */
  private static final class SampleFeature implements CommandFeature {
    final BlockingQueue<Session> sessions = new LinkedBlockingQueue<>();
    final BlockingQueue<ReplyCallback> blocked = new LinkedBlockingQueue<>();
    final AtomicBoolean closed = new AtomicBoolean();
    volatile String forbidden = "";

    /** The feature's per-session state. */
    private final class Subscriptions implements SessionFeature {
      private final AtomicInteger channels = new AtomicInteger();

      @Override
      public void reset() {
        channels.set(0);
      }

      @Override
      public void closed() {
        closed.set(true);
      }

      @Override
      public void describe(ClientDescription client) {
        client.set("sub", channels.get());
        if (channels.get() > 0) {
          client.flag('P');
        }
      }
    }

    @Override
    public void bind(Bindings bindings) {
      bindings
          .run("hear", new SubscribeRunner())
          .run("linger", new BlockingRunner())
          .run("lpop", new BlockingPop())
          .gate(new DenyGate())
          .clientFilter("HEARS", value -> each -> each.featureIfUsed(Subscriptions.class) != null);
    }

    private final class SubscribeRunner implements CommandRunner {
      @Override
      public void run(Session session, ClientRequest request) {
        sessions.add(session);
        Subscriptions subscriptions =
            session.feature(Subscriptions.class, any -> new Subscriptions());
        byte[][] argv = request.arguments();
        for (int i = 1; i < argv.length; i++) {
          subscriptions.channels.incrementAndGet();
          session.push(new Reply.Simple("hears " + Ascii.text(argv[i])));
        }
        request.completeWithoutReply();
      }

      @Override
      public Target target() {
        return Target.NODE;
      }

      @Override
      public Ordering ordering() {
        return Ordering.IN_ORDER;
      }
    }

    private final class BlockingRunner implements CommandRunner {
      @Override
      public void run(Session session, ClientRequest request) {
        session.block(true);
        blocked.add(reply -> {
          session.block(false);
          request.complete(reply);
        });
      }

      @Override
      public void runInExec(Session session, ClientRequest queued, ReplyCallback callback) {
        sessions.add(session);
        blocked.add(callback);
      }

      @Override
      public Target target() {
        return Target.NODE;
      }

      @Override
      public Ordering ordering() {
        return Ordering.IMMEDIATE;
      }
    }

    /** Like BLPOP: a shard command whose client blocks until the shard replies. */
    private static final class BlockingPop implements CommandRunner {
      @Override
      public void run(Session session, ClientRequest request) {
        session.block(true);
        session.submitToShard(
            request,
            reply -> {
              session.block(false);
              return reply;
            });
      }

      @Override
      public Target target() {
        return Target.KEYS;
      }

      @Override
      public Ordering ordering() {
        return Ordering.IMMEDIATE;
      }
    }

    private final class DenyGate implements RequestGate {
      @Override
      public Stage stage() {
        return Stage.PERMISSIONS;
      }

      @Override
      public @Nullable Reply rejection(Session session, ClientRequest request) {
        return request.entry().command().fullName().equals(forbidden)
            ? Reply.error("NOPERM not " + forbidden)
            : null;
      }
    }

    Session session() throws InterruptedException {
      Session session = sessions.poll(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
      assertThat(session).isNotNull();
      return session;
    }

    void unblock(String reply) throws InterruptedException {
      ReplyCallback callback = blocked.poll(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
      assertThat(callback).isNotNull();
      Session session = sessions.peek();
      assertThat(session).isNotNull();
      session.connection().loop().execute(() -> callback.complete(new Reply.Simple(reply)));
    }
  }

  private final SampleFeature feature = new SampleFeature();
  private final TestNode node =
      new TestNode(1, 1, SessionSettings.DEFAULTS, COMMANDS, List.of(feature));

  @AfterEach
  void stop() {
    node.close();
  }

  private static void push(Session session, String text) {
    session.connection().loop().execute(() -> session.push(new Reply.Simple(text)));
  }

  @Test
  void commandMayReplySeveralTimes() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "HEAR x y", "PING");
      await().until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();
      client.expectNext("OK").expectNext("hears x").expectNext("hears y").expectNext("PONG");
    }
  }

  @Test
  void pushOvertakesPendingRequestsButNotOlderReplies() throws Exception {
    try (RespClient client = node.connect()) {
      client.expect("HEAR x", "hears x");
      Session session = feature.session();
      node.shards.get(0).hold();
      client.pipeline("SET a 1");
      await().until(() -> node.shards.get(0).held() == 1);
      push(session, "first");
      client.expectNext("first");

      client.pipeline("PING", "SET b 1");
      await().until(() -> node.shards.get(0).held() == 2);
      push(session, "second");
      push(session, "third");
      push(session, "fence");
      node.shards.get(0).release(0);
      client.expectNext("OK").expectNext("PONG").expectNext("second").expectNext("third");
      client.expectNext("fence");
      node.shards.get(0).releaseAll();
      client.expectNext("OK");
    }
  }

  /** EXEC has read its keys, and waits for the node's part of the reply. */
  @Test
  void pushDoesNotOvertakePartialReply() throws Exception {
    try (RespClient client = node.connect()) {
      client.expect("MULTI", "OK").expect("GET a", "QUEUED").expect("LINGER", "QUEUED");
      client.pipeline("EXEC");
      await().until(() -> !feature.blocked.isEmpty());
      push(feature.sessions.element(), "a has changed");
      feature.unblock("over");
      client.expectNext("[nil, over]").expectNext("a has changed");
    }
  }

  @Test
  void blockedCommandHoldsLaterRequestsButNotEarlierReplies() throws Exception {
    try (RespClient client = node.connect()) {
      client.expect("HEAR x", "hears x");
      client.pipeline("PING", "LINGER", "SET a 1");
      client.expectNext("PONG");
      await().until(() -> !feature.blocked.isEmpty());
      try (RespClient other = node.connect()) {
        other.expect("EXISTS a", "0");
      }
      feature.unblock("over");
      client.expectNext("over").expectNext("OK");
    }
  }

  @Test
  void shardCommandMayBlockItsClient() {
    try (RespClient client = node.connect()) {
      client.expect("RPUSH l 1", "1");
      node.shards.get(0).hold();
      client.pipeline("LPOP l", "SET a 1");
      await().until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();
      client.expectNext("\"1\"").expectNext("OK");
    }
  }

  @Test
  void gateIsCheckedOnArrival() {
    try (RespClient client = node.connect()) {
      feature.forbidden = "set";
      client
          .expect("SET a 1", "(error) NOPERM not set")
          .expect("MULTI", "OK")
          .expect("SET a 1", "(error) NOPERM not set")
          .expect("EXEC", "(error) EXECABORT Transaction discarded because of previous errors.");
    }
  }

  @Test
  void featureStateIsListedResetAndClosedWithSession() {
    try (RespClient other = node.connect()) {
      try (RespClient client = node.connect()) {
        assertThat(client.call("CLIENT INFO")).contains(" flags=N ").contains(" sub=0 ");
        client.expect("HEAR x", "hears x");
        assertThat(client.call("CLIENT INFO")).contains(" flags=P ").contains(" sub=1 ");
        client.expect("RESET", "RESET");
        assertThat(client.call("CLIENT INFO")).contains(" flags=N ").contains(" sub=0 ");
        other.expect("CLIENT KILL HEARS anything", "1");
        assertThat(client.isClosedByServer()).isTrue();
      }
      await().until(feature.closed::get);
      await().until(() -> node.context.clients().count() == 1);
      other.expect("CLIENT KILL HEARS anything", "0");
    }
  }
}
