package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class SubRequestGroupTest {
  private static final int KEY_BYTES = 30_000;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void largeRepliesAreKeptOnlyForAnOpenConnection(boolean closes) {
    try (TestNode node = TestNode.leading(2);
        RespClient client = node.connect()) {
      client.expect("SET {b}" + "k".repeat(KEY_BYTES) + " v", "OK");
      Session session = node.context.clients().all().getFirst();
      node.shards.getLast().hold();
      CompletableFuture<List<Reply>> replies = new CompletableFuture<>();
      session.connection().loop().execute(() -> listKeys(session, replies));
      await().until(() -> node.shards.getLast().held() == 1);
      await().until(() -> session.flow().pendingBytes() > KEY_BYTES);

      if (closes) {
        session.kill();
        await().until(() -> node.context.clients().count() == 0);
      }
      node.shards.getLast().releaseAll();

      await().until(replies::isDone);
      assertThat(ReplySize.of(replies.join().getFirst()) > KEY_BYTES).isEqualTo(!closes);
      assertThat(replies.join().getLast()).isEqualTo(Reply.array(List.of()));
    }
  }

  private static void listKeys(Session session, CompletableFuture<List<Reply>> replies) {
    byte[][] argv = {Ascii.bytes("KEYS"), Ascii.bytes("*")};
    CommandRegistry registry = session.context().registry();
    Command keys = registry.command(argv);
    ClientRequest request = new ClientRequest(session, registry.entry(keys), argv, 0, false, 0);
    SubRequestGroup group = new SubRequestGroup(session, request, replies::complete);
    for (Shard shard : session.context().router().table().led()) {
      group.add(shard, ShardRequest.NO_SLOT, Kind.READ, keys, argv);
    }
    group.begin();
  }
}
