package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class AdvertisedNameTest {
  private static final byte[] OLD_ADDRESS = {(byte) 203, 0, 113, 7};

  private final List<Integer> lookups = new ArrayList<>();
  private int second;

  @Test
  void waitsForOtherCachesAlthoughItsOwnLookupWouldSucceed() {
    assertThat(secondsPending(30, 0)).isEqualTo(30);
    assertThat(lookups).containsExactly(30);
  }

  @Test
  void waitsWhileTheNameIsUnknownOrHasTheOldAddress() {
    assertThat(secondsPending(30, 45)).isEqualTo(45);
  }

  @Test
  void nameOfProxyEndsTheWaitLater() {
    assertThat(secondsPending(30, Integer.MAX_VALUE)).isEqualTo(90);
    assertThat(lookups).endsWith(90);
  }

  @Test
  void withoutTtlNothingIsLookedUp() {
    assertThat(secondsPending(0, Integer.MAX_VALUE)).isZero();
    assertThat(lookups).isEmpty();
  }

  private int secondsPending(int ttlSeconds, int updatedSecond) {
    AdvertisedName name =
        new AdvertisedName(
            "pod",
            Duration.ofSeconds(ttlSeconds),
            host -> lookUp(updatedSecond),
            () -> Duration.ofSeconds(second).toNanos());
    int pending = 0;
    for (; second < 200; second++) {
      if (name.isLookupDue()) {
        name.lookUp();
      }
      pending += name.isPending() ? 1 : 0;
    }
    return pending;
  }

  private InetAddress[] lookUp(int updatedSecond) throws UnknownHostException {
    lookups.add(second);
    if (second >= updatedSecond) {
      return new InetAddress[] {InetAddress.getLoopbackAddress()};
    }
    if (second % 2 == 0) {
      throw new UnknownHostException("pod");
    }
    return new InetAddress[] {InetAddress.getByAddress(OLD_ADDRESS)};
  }
}
