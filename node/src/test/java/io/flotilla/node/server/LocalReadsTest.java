package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Local reads on real nodes. On a busy host leases lapse, so only some reads must be local. */
@Tag("cluster")
final class LocalReadsTest {
  private static final int ROUNDS = 20;

  @TempDir Path directory;
  private final List<RespClient> clients = new ArrayList<>();
  private int writes;

  @Test
  void everyPlainPortServesAcknowledgedWritesLocally() throws InterruptedException {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 3)
            .withPlainPorts()
            .withStableLeaders()
            .with("cluster.shards", "1")) {
      nodes.startAll();
      for (String name : nodes.names()) {
        await("the plain port")
            .ignoreExceptions()
            .until(() -> clients.add(new RespClient(nodes.port(name, "plain"))));
      }
      write();
      readEverywhere();
      assertThat(localReads(nodes)).containsOnly(0L);

      clients.getFirst().expect("CONFIG SET flotilla-local-reads replicas", "OK");

      for (int i = 0; i < 2; i++) {
        for (int node = 0; node < clients.size(); node++) {
          awaitLocalRead(nodes, node);
        }
        for (int round = 0; round < ROUNDS; round++) {
          write();
          readEverywhere();
        }
      }
      assertThat(nodes.halted()).isNull();
    } finally {
      clients.forEach(RespClient::close);
    }
  }

  private void awaitLocalRead(NodesInProcess nodes, int node) {
    long before = localReads(nodes).get(node);
    await("a local read at " + nodes.names().get(node))
        .until(() -> {
          read(clients.get(node));
          return localReads(nodes).get(node) > before;
        });
  }

  private void write() {
    RespClient client = clients.get(++writes % clients.size());
    client.pipeline("INCR counter", "GET counter");
    client.expectNext(String.valueOf(writes)).expectNext("\"" + writes + "\"");
  }

  private void readEverywhere() {
    clients.forEach(this::read);
  }

  private void read(RespClient client) {
    client.expect("GET counter", "\"" + writes + "\"");
  }

  private static List<Long> localReads(NodesInProcess nodes) {
    return nodes.names().stream()
        .map(name -> {
          try (InputStream page =
              URI.create("http://127.0.0.1:" + nodes.port(name, "http") + "/metrics")
                  .toURL()
                  .openStream()) {
            String prefix = "flotilla_reads_local_total ";
            return new String(page.readAllBytes(), StandardCharsets.UTF_8)
                .lines()
                .filter(line -> line.startsWith(prefix))
                .map(line -> (long) Double.parseDouble(line.substring(prefix.length())))
                .findAny()
                .orElseThrow();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        })
        .toList();
  }
}
