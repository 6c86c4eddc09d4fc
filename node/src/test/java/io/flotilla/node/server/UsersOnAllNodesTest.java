package io.flotilla.node.server;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The same ACL users are enforced on every node, including followers that run a script and a node
 * that starts alone.
 */
@Tag("cluster")
final class UsersOnAllNodesTest {

  @Test
  void aclChangeOnOneNodeIsEnforcedOnAll(@TempDir Path directory) throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 3).with("cluster.shards", "1")) {
      nodes.startAll();
      try (RespClient admin = new RespClient(nodes.port("n2", "client"))) {
        for (String rules : List.of("ada on >secret +@all ~{k}mine %R~{k}theirs", "default off")) {
          await().until(() -> admin.call("ACL SETUSER " + rules).equals("OK"));
        }
      }
      nodes.names().forEach(name -> asAda(nodes, name, "PING"));

      String script =
          "EVAL redis.pcall('set','{k}theirs',1);return(redis.call('set',KEYS[1],1)) 1 {k}mine";
      await()
          .until(() ->
              nodes.names().stream().anyMatch(name -> asAda(nodes, name, script).equals("OK")));
      for (String name : nodes.names()) {
        await().until(() -> asAda(nodes, name, "MGET {k}mine {k}theirs").equals("[\"1\", nil]"));
      }

      nodes.names().forEach(nodes::stop);
      Future<RunningNode> alone = nodes.startAsync("n1", nodes.names());
      await()
          .ignoreException(UncheckedIOException.class)
          .until(() -> asAda(nodes, "n1", "ACL WHOAMI").equals("\"ada\""));
      nodes.start(List.of("n2"), nodes.names());
      alone.get().close();
    }
  }

  /**
   * Authenticates and returns the command's reply; also asserts that authentication is required.
   */
  private static String asAda(NodesInProcess nodes, String name, String line) {
    try (RespClient client = new RespClient(nodes.port(name, "client"))) {
      return client
          .expect("PING", "(error) NOAUTH Authentication required.")
          .expect("AUTH ada secret", "OK")
          .expect("READONLY", "OK")
          .call(line);
    }
  }
}
