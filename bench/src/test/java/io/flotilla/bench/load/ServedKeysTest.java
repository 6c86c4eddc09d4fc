package io.flotilla.bench.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * A load that ignores a master's additional slot ranges would measure fewer shards than it claims.
 */
final class ServedKeysTest {
  @Test
  void assignsKeysOfAllRangesToMastersOnly() {
    String nodes =
        """
        a 127.0.0.1:7000@7200 myself,master - 0 0 1 connected 0-4000 12182
        b 127.0.0.1:7001@7201,host master - 0 0 2 connected 4001-12181 12183-16383
        c 127.0.0.1:7002@7202 slave a 0 0 1 connected
        """;
    // Their slots: 12182, 5061, 3300, 15495.
    assertThat(ServedKeys.divide(nodes, List.of("foo", "bar", "b", "a")))
        .containsExactly(
            new ServedKeys(7000, List.of("foo", "b")), new ServedKeys(7001, List.of("bar", "a")));
  }
}
