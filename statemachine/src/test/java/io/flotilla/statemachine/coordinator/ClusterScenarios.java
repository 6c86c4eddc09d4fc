package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;

/** Base of scenarios with the keys b, c and a, which are on the first, second and third shard. */
abstract class ClusterScenarios {
  final SimulatedCluster cluster;

  ClusterScenarios() {
    this(FeatureLevel.NEWEST);
  }

  ClusterScenarios(int featureLevel) {
    cluster = new SimulatedCluster(featureLevel);
  }

  @AfterEach
  void stopClients() {
    cluster.close();
  }

  String run(String line) {
    return shown(cluster.run(new BatchItem.Single(Notation.arguments(line))));
  }

  String exec(String... lines) {
    return shown(cluster.run(transaction(lines)));
  }

  static BatchItem transaction(String... lines) {
    return new BatchItem.Transaction(List.of(), Stream.of(lines).map(Notation::arguments).toList());
  }

  SimulatedClient block(String line) {
    SimulatedClient client =
        cluster.start(
            CoordinatedRequest.Kind.BLOCKING,
            List.of(),
            new BatchItem.Single(Notation.arguments(line)));
    cluster.deliverAll();
    assertThat(client.blocked).isTrue();
    return client;
  }

  /** The reply's leaves, separated by spaces. */
  static String shown(Reply reply) {
    return switch (Notation.resp2(reply)) {
      case Reply.Array array ->
          array.elements().stream().map(ClusterScenarios::shown).collect(Collectors.joining(" "));
      case Reply.Bulk bulk -> Ascii.text(bulk.bytes());
      case Reply.Int number -> Long.toString(number.value());
      case Reply.Simple simple -> simple.text();
      case Reply.Error error -> "-" + error.text();
      default -> "nil";
    };
  }

  static BatchItem single(String line) {
    return new BatchItem.Single(Notation.arguments(line));
  }

  /** Delivers everything except the client's DECIDE, so that its keys stay locked. */
  void deliverUntilDecision(SimulatedClient holder) {
    cluster.deliverUnless(
        message -> message.from.equals(holder) && message.kind() == TransactionStep.Kind.DECIDE);
  }

  /** Starts a request that keeps its keys locked until all messages are delivered. */
  SimulatedClient hold(String line) {
    SimulatedClient holder = cluster.start(line);
    deliverUntilDecision(holder);
    return holder;
  }
}
