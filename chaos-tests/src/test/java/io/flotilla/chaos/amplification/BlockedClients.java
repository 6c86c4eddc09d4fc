package io.flotilla.chaos.amplification;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.amplification.DrainingClient.Outcome;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.LongPredicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;

/** Clients that each send one blocking command and read its reply when it comes. */
final class BlockedClients implements Closeable {
  private static final Pattern BLOCKED = Pattern.compile("blocked_clients:(\\d+)");

  private final InetSocketAddress node;
  private final Entrance entrance;
  private final ExecutorService readers = Executors.newVirtualThreadPerTaskExecutor();
  private final List<DrainingClient> clients = new ArrayList<>();
  private final List<Future<Outcome>> replies = new ArrayList<>();

  BlockedClients(Entrance entrance) {
    this.node = entrance.address();
    this.entrance = entrance;
  }

  /** Sends the commands and returns when each has blocked or received a reply. */
  void block(List<List<String>> commands) throws IOException {
    if (commands.isEmpty()) {
      return;
    }
    awaitBlocked("earlier clients have left", blocked -> blocked == 0);
    for (List<String> command : commands) {
      DrainingClient client = new DrainingClient(node);
      clients.add(client);
      if (entrance.database() != 0) {
        client.send(List.of(List.of("SELECT", "" + entrance.database())));
        assertThat(client.awaitReply().error()).isNull();
      }
      client.send(List.of(entrance.adapt(command)));
      replies.add(readers.submit(client::awaitReply));
    }
    awaitBlocked(
        "the clients are blocked",
        blocked -> blocked + replies.stream().filter(Future::isDone).count() >= replies.size());
  }

  /** Waits for the replies of all clients. */
  List<Outcome> awaitReplies() {
    Awaitility.await("the blocked clients are served")
        .atMost(TestTimeouts.WAIT.multipliedBy(3))
        .until(() -> replies.stream().allMatch(Future::isDone));
    return replies.stream().map(Future::resultNow).toList();
  }

  private void awaitBlocked(String description, LongPredicate condition) throws IOException {
    try (RespConnection observer =
        RespConnection.open(node.getHostString(), node.getPort(), TestTimeouts.WAIT)) {
      Awaitility.await(description)
          .atMost(TestTimeouts.WAIT)
          .pollDelay(Duration.ZERO)
          .pollInterval(Duration.ofMillis(10))
          .until(() -> {
            Matcher count = BLOCKED.matcher(RespValue.text(observer.call("INFO", "clients")));
            return count.find() && condition.test(Long.parseLong(count.group(1)));
          });
    }
  }

  @Override
  public void close() throws IOException {
    for (DrainingClient client : clients) {
      client.close();
    }
    readers.close();
  }
}
