package io.flotilla.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import org.junit.jupiter.api.Test;

class ForwardingStateMachineTest {
  @Test
  void inheritsNoDefaultMethod() {
    assertThat(ForwardingStateMachine.class.getMethods()).noneMatch(Method::isDefault);
  }
}
