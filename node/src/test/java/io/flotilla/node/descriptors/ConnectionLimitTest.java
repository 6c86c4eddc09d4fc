package io.flotilla.node.descriptors;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.descriptors.ConnectionLimit.Permit;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ConnectionLimitTest {
  private final ConnectionLimit limit = new ConnectionLimit("test", () -> 4);
  private final List<String> closed = new ArrayList<>();

  private Permit connect(String name) {
    Permit permit = requireNonNull(limit.tryAcquire());
    permit.closeIfSilent(() -> closed.add(name));
    return permit;
  }

  @Test
  void nearlyFullPortClosesItsOldestSilentConnection() {
    connect("peer").received();
    connect("older");
    connect("newer");
    assertThat(closed).isEmpty();

    connect("operator");
    assertThat(closed).containsExactly("older");
  }

  @Test
  void displacedSocketCountsUntilItIsClosed() {
    Permit oldest = connect("a");
    List.of("b", "c", "d").forEach(this::connect);
    assertThat(closed).containsExactly("a");
    assertThat(limit.tryAcquire()).isNull();

    oldest.release();
    assertThat(limit.tryAcquire()).isNotNull();
  }
}
