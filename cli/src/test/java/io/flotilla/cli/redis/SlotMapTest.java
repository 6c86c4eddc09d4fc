package io.flotilla.cli.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.HostPort;
import java.io.IOException;
import org.junit.jupiter.api.Test;

final class SlotMapTest {
  @Test
  void routesByHashTagAndPrefersHostnames() throws IOException {
    HostPort replier = new HostPort("first", 1);
    HostPort second = new HostPort("second", 2);
    SlotMap map =
        new SlotMap(
            replier,
            """
            a :1@10001 myself,master - 0 0 1 connected 0-12181 [5->-b]
            b ::1:2@10002,second master - 0 0 2 connected 12182
            c ::1:3@10003 master,fail - 0 0 3 disconnected
            d ::1:4@10004 slave a 0 0 1 connected
            """);

    assertThat(map.masters()).containsExactly(replier, second);
    assertThat(map.owner(ByteString.copyFromUtf8("x{foo}y"))).isEqualTo(second);
    assertThat(map.redirection("ASK 5 ::1:2", replier)).isEqualTo(second);
    assertThatThrownBy(() -> map.owner(ByteString.copyFromUtf8("123456789")))
        .hasMessage("slot 12739 of the source has no master");
  }
}
