package io.flotilla.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/**
 * A decorator must forward every call. One that did not forward {@code leaderReady} left parked
 * commands waiting on every node that skips an entry.
 */
final class ForwardingStateMachineTest {
  @Test
  void entrySkippingMachineForwardsLeaderReady() {
    List<String> calls = new ArrayList<>();
    ReplicatedStateMachine machine =
        (ReplicatedStateMachine)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {ReplicatedStateMachine.class},
                (proxy, method, arguments) -> {
                  calls.add(method.getName());
                  return null;
                });
    new PoisonEntrySkipper(new GroupId(new UUID(0, 1)), machine, Set.of()).leaderReady();
    assertThat(calls).containsExactly("leaderReady");
  }

  /** A missing override of a default method would go unnoticed. */
  @Test
  void everyInterfaceMethodIsForwarded() {
    assertThat(ReplicatedStateMachine.class.getMethods())
        .isNotEmpty()
        .allSatisfy(method ->
            assertThat(ForwardingStateMachine.class.getDeclaredMethods())
                .anySatisfy(own -> {
                  assertThat(own.getName()).isEqualTo(method.getName());
                  assertThat(Arrays.asList(own.getParameterTypes()))
                      .containsExactly(method.getParameterTypes());
                }));
  }
}
