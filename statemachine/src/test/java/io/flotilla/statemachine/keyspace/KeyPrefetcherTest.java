package io.flotilla.statemachine.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.StringValue;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Prefetching only affects speed, so fetching the wrong keys would go unnoticed; these tests check
 * how many it finds. The cached slot and hash must also be correct, or a command would not find its
 * key.
 */
class KeyPrefetcherTest {
  private static final SipHash HASH = new SipHash(1, 2);

  private final Keyspace keyspace = new Keyspace(HASH);
  private final List<byte[]> keys = new ArrayList<>();

  /**
   * Creates keys in many slots, some with a single key, and one slot that has split several times.
   */
  @BeforeEach
  void fill() {
    keyspace.beginWrite(1, 1);
    for (int i = 0; i < 4_000; i++) {
      byte[] key = Ascii.bytes((i % 2 == 0 ? "key:" : "{tag}:") + i);
      keys.add(key);
      keyspace.put(key, StringValue.of(key), NotificationClass.STRING, "set");
    }
  }

  @Test
  void findsAllExistingKeys() {
    for (int from = 0; from < keys.size(); from += 32) {
      KeyPrefetcher prefetcher = new KeyPrefetcher(64);
      for (byte[] key : keys.subList(from, from + 32)) {
        prefetcher.add(key.clone());
        prefetcher.add(Ascii.bytes("none:" + Ascii.text(key)));
      }
      assertThat(prefetcher.prefetch(keyspace, HASH)).isEqualTo(32);
      assertThat(prefetcher.touched())
          .as("each value equals its key")
          .isEqualTo(
              keys.subList(from, from + 32).stream().mapToInt(key -> key[key.length - 1]).sum());
    }
  }

  @Test
  void findsNothingInEmptyKeyspaceOrGroup() {
    KeyPrefetcher prefetcher = new KeyPrefetcher(2);
    prefetcher.add(Ascii.bytes("key:0"));
    prefetcher.add(Ascii.bytes("{tag}:1"));
    assertThat(prefetcher.prefetch(new Keyspace(HASH), HASH)).isZero();
    assertThat(new KeyPrefetcher(0).prefetch(keyspace, HASH)).isZero();
  }

  @Test
  void indexLookupUsesIdentityAndOnlyMovesForward() {
    byte[] first = Ascii.bytes("key:0");
    byte[] second = Ascii.bytes("{tag}:1");
    byte[] third = Ascii.bytes("key:2");
    KeyPrefetcher prefetcher = new KeyPrefetcher(3);
    prefetcher.add(first);
    prefetcher.add(second);
    prefetcher.add(third);
    assertThat(prefetcher.prefetch(keyspace, HASH)).isEqualTo(3);
    assertThat(prefetcher.indexOf(first.clone())).isEqualTo(-1);
    assertThat(prefetcher.indexOf(second)).isEqualTo(1);
    assertThat(prefetcher.slot(1)).isEqualTo(HashSlot.of(second));
    assertThat(prefetcher.hash(1)).isEqualTo(HASH.hash(second));
    assertThat(prefetcher.indexOf(first)).as("already skipped").isEqualTo(-1);
    assertThat(prefetcher.indexOf(third)).isEqualTo(2);
  }

  /** Commands in a group see the changes that earlier ones made to prefetched keys. */
  @Test
  void changesAfterPrefetchAreVisible() {
    byte[][] upcoming = {Ascii.bytes("key:0"), Ascii.bytes("key:2"), Ascii.bytes("new")};
    keyspace.prefetch(upcoming, upcoming.length);
    keyspace.beginWrite(2, 2);
    assertThat(keyspace.exists(upcoming[0])).isTrue();
    keyspace.clear(slot -> true);
    assertThat(keyspace.exists(upcoming[1])).isFalse();
    keyspace.put(upcoming[2], StringValue.of(upcoming[2]), NotificationClass.STRING, "set");
    assertThat(keyspace.exists(Ascii.bytes("new"))).isTrue();
  }
}
