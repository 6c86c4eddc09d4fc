package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ConnectionHandler;
import io.flotilla.statemachine.reply.Reply;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Regression test: a node listening on a public address without a password let anyone read, write
 * and stop it.
 */
class ProtectedModeTest {
  private final List<String> events = new ArrayList<>();
  private boolean password;
  private boolean on = true;

  private final ProtectedMode protectedMode =
      new ProtectedMode(
          connection -> {
            events.add("served");
            return handler();
          },
          () -> password,
          () -> on);

  private static ConnectionHandler handler() {
    return (ConnectionHandler)
        Proxy.newProxyInstance(
            ProtectedModeTest.class.getClassLoader(),
            new Class<?>[] {ConnectionHandler.class},
            (proxy, method, arguments) -> null);
  }

  private List<String> from(String remote) {
    events.clear();
    Connection connection =
        (Connection)
            Proxy.newProxyInstance(
                ProtectedModeTest.class.getClassLoader(),
                new Class<?>[] {Connection.class},
                (proxy, method, arguments) -> {
                  if (method.getName().equals("remote")) {
                    return remote;
                  }
                  boolean error = arguments != null && arguments[0] instanceof Reply.Error;
                  events.add(error ? ((Reply.Error) arguments[0]).text() : method.getName());
                  return null;
                });
    assertThat(protectedMode.open(connection)).isNotNull();
    return List.copyOf(events);
  }

  @Test
  void remoteClientGetsDeniedErrorAndIsClosed() {
    for (String remoteAddress : List.of("10.0.0.5:50000", "[2001:db8::1]:50000")) {
      assertThat(from(remoteAddress)).hasSize(2).last().isEqualTo("closeAfterReplies");
      assertThat(events.getFirst())
          .startsWith("DENIED ")
          .contains("client.password-file", "CONFIG SET protected-mode no");
    }
  }

  @Test
  void servesLoopbackClientsAndAllClientsIfPasswordIsSet() {
    for (String loopback : List.of("127.0.0.1:50000", "[::1]:50000", "[0:0:0:0:0:0:0:1]:50000")) {
      assertThat(from(loopback)).as(loopback).containsExactly("served");
    }
    password = true;
    assertThat(from("10.0.0.5:50000")).containsExactly("served");
    password = false;
    on = false;
    assertThat(from("10.0.0.5:50000")).as("an older cluster only warns").containsExactly("served");
  }
}
