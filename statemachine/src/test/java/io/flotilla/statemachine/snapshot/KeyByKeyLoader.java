package io.flotilla.statemachine.snapshot;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Keyspace;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** The reference for {@link ChunkReader#read}: restores each key with an ordinary insertion. */
public record KeyByKeyLoader(Keyspace keyspace) implements ChunkReader.KeyConsumer {
  @Override
  public SipHash hash() {
    return keyspace.hash();
  }

  @Override
  public void key(int database, byte[] key, Value value, long expiresAtMillis, long version) {
    keyspace.restore(key, value, expiresAtMillis, version);
  }

  /** Loads the snapshot into this empty keyspace, and expects the state of the other. */
  public void assertLoadsSameAs(Keyspace other, byte[] snapshot) throws IOException {
    new ChunkReader(new ByteArrayInputStream(snapshot)).readKeys(header -> this);
    assertThat(observe(other)).isEqualTo(observe(keyspace));
  }

  private static List<Object> observe(Keyspace keyspace) {
    keyspace.beginRead(0, 0);
    Digest digest = new Digest();
    assertThat(requireNonNull(keyspace.beginWalk(digest)).step(Integer.MAX_VALUE)).isFalse();
    List<String> order = new ArrayList<>();
    for (int slot = 0; slot < HashSlot.COUNT; slot++) {
      keyspace.visitSlot(slot, 0, (key, type, expiresAt) -> order.add(Ascii.text(key)));
    }
    return List.of(
        digest.hex(),
        order,
        keyspace.size(),
        keyspace.bytes(),
        keyspace.sizeWithTtl(),
        keyspace.firstExpiresAtMillis(),
        due(keyspace, 500),
        due(keyspace, Long.MAX_VALUE));
  }

  private static Set<String> due(Keyspace keyspace, long nowMillis) {
    Set<String> due = new TreeSet<>();
    keyspace.due(nowMillis, Integer.MAX_VALUE, key -> due.add(Ascii.text(key)));
    return due;
  }
}
