package io.flotilla.node.work;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/** Long work leaves the carriers, and behaves like a direct call. */
final class ComputationTest {
  private static <T> CompletableFuture<T> onVirtualThread(Supplier<T> task) {
    return CompletableFuture.supplyAsync(task, Thread::startVirtualThread);
  }

  private static boolean usesCarrier(long inputBytes) {
    return onVirtualThread(() -> Computation.call(inputBytes, Thread::currentThread))
        .join()
        .isVirtual();
  }

  @Test
  void onlySmallInputStaysOnTheCarrier() {
    assertThat(usesCarrier(Computation.MIN_INPUT_BYTES - 1)).isTrue();
    assertThat(usesCarrier(Computation.MIN_INPUT_BYTES)).isFalse();
  }

  @Test
  void callerReceivesTheOriginalException() {
    Throwable thrown =
        onVirtualThread(() -> catchThrowable(() -> Computation.call(() -> Integer.parseInt("x"))))
            .join();
    assertThat(thrown).isInstanceOf(NumberFormatException.class);
  }
}
