package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.NodeCommand.Later;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Family;
import io.flotilla.statemachine.command.Row;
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
 * Why: features are built beside the session, by what it offers them. A small one that uses all of
 * it shows that each promise holds without a line of the session being changed.
 */
class FeatureTest {
  private static final List<Family> ROWS =
      List.of(
          Family.of(
              "test",
              AclCategory.CONNECTION,
              List.of(
                  List.of(
                      Row.node("HEAR channel [channel ...]").summary("Answers once a channel."),
                      Row.node("LINGER").summary("Waits until the test answers.")))));

  /** Hears channels, lingers, and forbids what the test forbids. */
  private static final class Radio implements NodeFeature {
    final BlockingQueue<Session> sessions = new LinkedBlockingQueue<>();
    final BlockingQueue<Later> lingering = new LinkedBlockingQueue<>();
    final AtomicBoolean closed = new AtomicBoolean();
    volatile String forbidden = "";

    /** What the radio remembers of a session. */
    private final class Heard implements SessionFeature {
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
          .run("hear", new Hear())
          .run("linger", new Linger())
          .run("lpop", new PatientPop())
          .gate(new Forbidden())
          .clientFilter("HEARS", value -> each -> each.featureIfUsed(Heard.class) != null);
    }

    private final class Hear implements CommandRunner {
      @Override
      public void run(Session session, ClientRequest request) {
        sessions.add(session);
        Heard heard = session.feature(Heard.class, any -> new Heard());
        byte[][] argv = request.arguments();
        for (int i = 1; i < argv.length; i++) {
          heard.channels.incrementAndGet();
          session.push(new Reply.Simple("hears " + Ascii.text(argv[i])));
        }
        request.answerNothing();
      }

      @Override
      public Target target() {
        return Target.NODE;
      }

      @Override
      public Turn turn() {
        return Turn.IN_TURN;
      }
    }

    private final class Linger implements CommandRunner {
      @Override
      public void run(Session session, ClientRequest request) {
        session.block(true);
        lingering.add(reply -> {
          session.block(false);
          request.answer(reply);
        });
      }

      @Override
      public void runInExec(Session session, ClientRequest queued, Later later) {
        sessions.add(session);
        lingering.add(later);
      }

      @Override
      public Target target() {
        return Target.NODE;
      }

      @Override
      public Turn turn() {
        return Turn.AT_ONCE;
      }
    }

    /** As BLPOP: a shard's command whose client waits until the shard has answered. */
    private static final class PatientPop implements CommandRunner {
      @Override
      public void run(Session session, ClientRequest request) {
        session.block(true);
        session.ask(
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
      public Turn turn() {
        return Turn.AT_ONCE;
      }
    }

    private final class Forbidden implements Gate {
      @Override
      public Station station() {
        return Station.RIGHTS;
      }

      @Override
      public @Nullable Reply refusal(Session session, ClientRequest request) {
        return request.entry().command().fullName().equals(forbidden)
            ? Reply.error("NOPERM not " + forbidden)
            : null;
      }

      @Override
      public @Nullable Reply refusalInExec(Session session, ClientRequest queued) {
        return refusal(session, queued);
      }
    }

    Session session() throws InterruptedException {
      Session session = sessions.poll(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
      assertThat(session).isNotNull();
      return session;
    }

    void endLingering(String reply) throws InterruptedException {
      Later later = lingering.poll(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
      assertThat(later).isNotNull();
      Session session = sessions.peek();
      assertThat(session).isNotNull();
      session.connection().loop().execute(() -> later.answer(new Reply.Simple(reply)));
    }
  }

  private final Radio radio = new Radio();
  private final TestNode node = new TestNode(1, 1, SessionSettings.DEFAULTS, ROWS, List.of(radio));

  @AfterEach
  void stop() {
    node.close();
  }

  private static void push(Session session, String text) {
    session.connection().loop().execute(() -> session.push(new Reply.Simple(text)));
  }

  @Test
  void aCommandMayAnswerSeveralTimes() {
    node.shards.get(0).hold();
    try (RespClient client = node.connect()) {
      client.pipeline("SET a 1", "HEAR x y", "PING");
      await().until(() -> node.shards.get(0).held() == 1);
      node.shards.get(0).releaseAll();
      client.expectNext("OK").expectNext("hears x").expectNext("hears y").expectNext("PONG");
    }
  }

  @Test
  void whatNobodyAskedForPassesRequestsThatWaitButNoOlderReply() throws Exception {
    try (RespClient client = node.connect()) {
      client.expect("HEAR x", "hears x");
      Session session = radio.session();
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
  void whatNobodyAskedForDoesNotPassHalfOfAReply() throws Exception {
    try (RespClient client = node.connect()) {
      client.expect("MULTI", "OK").expect("GET a", "QUEUED").expect("LINGER", "QUEUED");
      client.pipeline("EXEC");
      await().until(() -> !radio.lingering.isEmpty());
      push(radio.sessions.element(), "a has changed");
      radio.endLingering("over");
      client.expectNext("[nil, over]").expectNext("a has changed");
    }
  }

  @Test
  void nothingBehindABlockedCommandIsTakenAndWhatIsBeforeItLeaves() throws Exception {
    try (RespClient client = node.connect()) {
      client.expect("HEAR x", "hears x");
      client.pipeline("PING", "LINGER", "SET a 1");
      client.expectNext("PONG");
      await().until(() -> !radio.lingering.isEmpty());
      try (RespClient other = node.connect()) {
        other.expect("EXISTS a", "0");
      }
      radio.endLingering("over");
      client.expectNext("over").expectNext("OK");
    }
  }

  @Test
  void aCommandOfAShardMayKeepItsClientWaiting() {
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
  void aGateIsAskedWhenACommandComesAndAgainAtExec() {
    try (RespClient client = node.connect()) {
      client.expect("MULTI", "OK").expect("SET a 1", "QUEUED").expect("GET a", "QUEUED");
      radio.forbidden = "set";
      client
          .expect("EXEC", "[(error) NOPERM not set, nil]")
          .expect("SET a 1", "(error) NOPERM not set")
          .expect("MULTI", "OK")
          .expect("SET a 1", "(error) NOPERM not set")
          .expect("EXEC", "(error) EXECABORT Transaction discarded because of previous errors.");
    }
  }

  @Test
  void whatIsRememberedOfASessionIsShownResetAndEndsWithIt() {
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
      await().until(radio.closed::get);
      await().until(() -> node.front.clients().count() == 1);
      other.expect("CLIENT KILL HEARS anything", "0");
    }
  }
}
