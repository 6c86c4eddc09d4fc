package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Which transactions a plain client may run on three shards. The keys a and b are on different
 * ones.
 */
final class PlainTransactionRouteTest {
  private final TestNode node = TestNode.leading(3);

  @AfterEach
  void close() {
    node.close();
  }

  @Test
  void transactionsAreLimitedToOneSlotBelowLevel4() {
    node.featureLevel = FeatureLevel.CROSS_SHARD_TRANSACTIONS - 1;
    node.publish(3);

    assertThat(rejection("GET {a}1", "MGET {a}2 a")).isNull();
    assertThat(rejection("MGET a b")).isEqualTo(PlainRouting.CROSS_SLOT);
    assertThat(rejection("GET a", "GET b")).isEqualTo(PlainRouting.CROSS_SLOT);
    assertThat(rejection("GET a", "GET {a}1", "SELECT 1", "GET a"))
        .isEqualTo(PlainRouting.CROSS_SHARD);
  }

  @Test
  void onlySwapdbIsLimitedToOneShard() {
    assertThat(rejection("GET a", "KEYS *", "SELECT 1", "DBSIZE", "FLUSHALL")).isNull();
    assertThat(rejection("SWAPDB 2 4", "SELECT 2", "FLUSHDB")).isNull();
    assertThat(rejection("SWAPDB 2 4", "DBSIZE")).isEqualTo(PlainRouting.CROSS_SHARD);
  }

  @Test
  void commandsOverADatabaseAreLimitedToOneShardAtLevel4() {
    node.featureLevel = FeatureLevel.UNNAMED_KEYS - 1;
    node.publish(3);

    assertThat(rejection("MGET a b", "GET b", "SELECT 1", "GET a")).isNull();
    assertThat(rejection("SELECT 1", "GET a", "DBSIZE")).isNull();
    assertThat(rejection("GET a", "GET b", "SELECT 1", "DBSIZE"))
        .isEqualTo(PlainRouting.CROSS_SHARD);
  }

  private Reply.@Nullable Error rejection(String... commands) {
    CommandRegistry registry = node.context.registry();
    PlainTransactionRoute route = new PlainTransactionRoute(node.views.get(), 0);
    for (String line : commands) {
      byte[][] argv = Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
      route.addCommand(registry.entry(registry.command(argv)), argv, true);
    }
    return route.rejection();
  }
}
