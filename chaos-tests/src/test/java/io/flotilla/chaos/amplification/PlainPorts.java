package io.flotilla.chaos.amplification;

import io.flotilla.chaos.amplification.DrainingClient.Outcome;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The plain ports of all nodes, with clients that select this database. */
record PlainPorts(SmallHeapCluster cluster, int database) implements Entrance {
  /** A follower's port, so that requests and replies pass between nodes. */
  @Override
  public InetSocketAddress address() {
    return cluster.plainPortOfFollower();
  }

  @Override
  public void load(List<List<String>> commands) {
    cluster.load(commands, this::sendOnce);
  }

  /** Pipelines requests at a follower. */
  Outcome sendOnce(List<List<String>> requests) {
    return exchange(address(), requests);
  }

  @Override
  public Outcome send(List<List<String>> requests) {
    List<Outcome> outcomes = sendAtEach(node -> requests);
    return outcomes.stream()
        .filter(each -> each.error() == null)
        .findAny()
        .orElse(outcomes.getFirst());
  }

  /** Pipelines requests at all nodes at once, and returns the outcomes in the nodes' order. */
  List<Outcome> sendAtEach(IntFunction<List<List<String>>> requestsOfNode) {
    List<InetSocketAddress> ports = cluster.plainPorts();
    try (ExecutorService clients = Executors.newVirtualThreadPerTaskExecutor()) {
      List<CompletableFuture<Outcome>> outcomes =
          IntStream.range(0, ports.size())
              .mapToObj(node ->
                  CompletableFuture.supplyAsync(
                      () -> exchange(ports.get(node), requestsOfNode.apply(node)), clients))
              .toList();
      return outcomes.stream().map(CompletableFuture::join).toList();
    }
  }

  private Outcome exchange(InetSocketAddress port, List<List<String>> requests) {
    try {
      return DrainingClient.exchange(
          port,
          Stream.concat(Stream.of(List.of("SELECT", "" + database)), requests.stream()).toList());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
