package io.flotilla.chaos.workload;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.witness.Transcript;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Tests the read-only rotation. It once depended on object identity, so in one run out of 27 all
 * three clients were read-only for several seconds, or for the whole of a short run.
 */
final class ClientWorkerTest {
  private static final ClientWorker.CompletionListener NO_OP =
      new ClientWorker.CompletionListener() {
        @Override
        public void completed(Completion<?> completion, long latencyNanos) {}

        @Override
        public void unexpected(String description) {}
      };

  @Test
  void readOnlyRoleRotatesAmongThreeWorkers() {
    List<ClientWorker> workers =
        IntStream.range(0, 3)
            .mapToObj(number -> new ClientWorker(number, client(), new Random(number), NO_OP))
            .toList();
    int[] readOnlySeconds = new int[3];
    for (long second = -30; second < 30; second++) {
      long now = Duration.ofSeconds(second).toNanos();
      List<Integer> readers =
          IntStream.range(0, 3).filter(i -> workers.get(i).isReadOnly(now)).boxed().toList();
      assertThat(readers).as("read-only workers at second %d", second).hasSize(1);
      readOnlySeconds[readers.getFirst()]++;
    }
    assertThat(readOnlySeconds).as("read-only seconds per worker").doesNotContain(0);
  }

  private static RawClient client() {
    return new RawClient(
        List.of(InetSocketAddress.createUnresolved("unused", 1)),
        Duration.ofSeconds(1),
        new Random(1),
        new Transcript());
  }
}
