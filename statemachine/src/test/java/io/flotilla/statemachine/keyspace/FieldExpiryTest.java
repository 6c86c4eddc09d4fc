package io.flotilla.statemachine.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/**
 * Hash fields expire like keys: they are invisible once expired, and removed by the first write or
 * the sweep.
 */
class FieldExpiryTest {
  private static final byte[] KEY = Ascii.bytes("key");
  private static final byte[] A = Ascii.bytes("a");
  private static final byte[] B = Ascii.bytes("b");
  private static final EncodingLimits LIMITS = EncodingLimits.DEFAULT;

  private final SipHash hash = new SipHash(1, 2);
  private final Keyspace keyspace = new Keyspace(hash);

  private HashValue withFieldTtl(byte[] field, long expiresAt) {
    HashValue value = HashValue.empty(hash);
    value.set(A, A, LIMITS);
    value.set(B, B, LIMITS);
    value.expireAt(field, expiresAt);
    return value;
  }

  private List<String> due(long now) {
    List<String> due = new ArrayList<>();
    keyspace.due(now, 100, key -> due.add(Ascii.text(key)));
    return due;
  }

  @Example
  void readAheadOfReplicatedClockNeedsAdvance() {
    keyspace.beginWrite(1000, 1);
    keyspace.put(KEY, withFieldTtl(A, 1500), NotificationClass.HASH, "hset");
    keyspace.beginRead(1499, 1000);
    assertThat(Objects.requireNonNull(keyspace.read(KEY, DataType.HASH)).size()).isEqualTo(2);
    assertThat(keyspace.needsClockAdvance()).isFalse();
    keyspace.beginRead(1500, 1000);
    assertThat(Objects.requireNonNull(keyspace.read(KEY, DataType.HASH)).contains(A)).isFalse();
    assertThat(keyspace.needsClockAdvance()).isTrue();
    keyspace.beginRead(1600, 1500);
    assertThat(Objects.requireNonNull(keyspace.read(KEY, DataType.HASH)).contains(B)).isTrue();
    assertThat(keyspace.needsClockAdvance()).isFalse();
  }

  @Example
  void sweepRemovesFieldsAndEmptiedKey() {
    keyspace.beginWrite(1000, 1);
    keyspace.put(KEY, withFieldTtl(A, 1500), NotificationClass.HASH, "hset");
    assertThat(due(1499)).isEmpty();
    assertThat(due(1500)).containsExactly("key");
    assertThat(keyspace.firstExpiresAtMillis()).isEqualTo(1500);
    keyspace.beginWrite(1500, 2);
    assertThat(keyspace.expire(KEY)).isTrue();
    assertThat(due(9999)).isEmpty();
    HashValue left = Objects.requireNonNull(keyspace.modify(KEY, DataType.HASH));
    assertThat(left.size()).isEqualTo(1);
    left.expireAt(B, 1600);
    keyspace.changed(KEY, left, NotificationClass.HASH, "hexpire");
    keyspace.beginWrite(1600, 3);
    assertThat(keyspace.expire(KEY)).isTrue();
    assertThat(keyspace.exists(KEY)).isFalse();
    assertThat(keyspace.size()).isZero();
    assertThat(keyspace.lastDeletion(keyspace.slotOf(KEY))).isEqualTo(3);
  }

  @Example
  void expiryEventNamesTheFields() {
    keyspace.beginWrite(1000, 1);
    keyspace.put(KEY, withFieldTtl(B, 1500), NotificationClass.HASH, "hset");
    List<String> events = new ArrayList<>();
    keyspace.events(
        new KeyspaceEventListener() {
          @Override
          public void onEvent(
              int database, NotificationClass eventClass, String event, byte[] key) {
            events.add(event);
          }

          @Override
          public void onFieldEvent(int database, String event, byte[] key, List<byte[]> fields) {
            fields.forEach(field -> events.add(event + " " + Ascii.text(field)));
          }
        });
    keyspace.beginWrite(1500, 2);
    assertThat(keyspace.expire(KEY)).isTrue();
    assertThat(events).containsExactly("hexpired", "hexpired b");
  }

  @Example
  void largeFieldExpiryContinuesInNextSweep() {
    keyspace.beginWrite(1000, 1);
    HashValue many = HashValue.empty(hash);
    for (int i = 0; i < 15_000; i++) {
      byte[] field = Ascii.bytes("field:" + i);
      many.set(field, A, LIMITS);
      many.expireAt(field, 1500);
    }
    keyspace.put(KEY, many, NotificationClass.HASH, "hset");
    keyspace.beginWrite(1500, 2);
    assertThat(keyspace.expire(KEY)).isTrue();
    assertThat(due(1500)).containsExactly("key");
    keyspace.beginRead(1500, 1500);
    assertThat(keyspace.exists(KEY)).as("the remaining fields have expired too").isFalse();
    keyspace.beginWrite(1500, 3);
    assertThat(keyspace.expire(KEY)).isTrue();
    assertThat(keyspace.size()).isZero();
  }

  @Example
  void keyTtlIsIndependentOfFieldTtls() {
    keyspace.beginWrite(1000, 1);
    keyspace.put(KEY, withFieldTtl(A, 1500), NotificationClass.HASH, "hset");
    assertThat(keyspace.sizeWithTtl()).isZero();
    keyspace.setExpiresAt(KEY, 1200, "expire");
    assertThat(keyspace.sizeWithTtl()).isEqualTo(1);
    assertThat(keyspace.expiresAtMillis(KEY)).isEqualTo(1200);
    assertThat(keyspace.firstExpiresAtMillis()).isEqualTo(1200);
    keyspace.setExpiresAt(KEY, Expirable.NEVER, "persist");
    assertThat(keyspace.sizeWithTtl()).isZero();
    assertThat(keyspace.firstExpiresAtMillis()).isEqualTo(1500);
    HashValue value = Objects.requireNonNull(keyspace.modify(KEY, DataType.HASH));
    value.persist(A);
    keyspace.changed(KEY, value, NotificationClass.HASH, "hpersist");
    assertThat(keyspace.firstExpiresAtMillis()).isEqualTo(Expirable.NEVER);
    keyspace.setExpiresAt(KEY, 1300, "expire");
    keyspace.remove(KEY, NotificationClass.GENERIC, "del");
    assertThat(keyspace.sizeWithTtl()).isZero();
  }

  @Example
  void restoredKeyIsSwept() {
    keyspace.beginWrite(1000, 1);
    keyspace.restore(KEY, withFieldTtl(A, 1500), Expirable.NEVER, 7);
    assertThat(due(1500)).containsExactly("key");
  }

  /** Compares the keyspace field by field with a reference model: a map of expiration times. */
  @Property(tries = 300)
  void matchesModelForRandomHistories(@ForAll long seed) {
    Keyspace actual = new Keyspace(hash);
    Random random = new Random(seed);
    Map<String, Long> model = new HashMap<>(); // −1: no TTL
    int fields = random.nextBoolean() ? 10 : 400;
    long now = 1000;
    for (int i = 0; i < 600; i++) {
      now += random.nextInt(3) == 0 ? random.nextInt(8) : 0;
      long time = now;
      model.values().removeIf(expiresAt -> expiresAt >= 0 && expiresAt <= time);
      String name = "f" + random.nextInt(fields);
      byte[] field = Ascii.bytes(name);
      if (random.nextInt(4) == 0) {
        actual.beginRead(now, now);
        HashValue value = actual.read(KEY, DataType.HASH);
        assertThat(value == null ? 0 : value.size()).as("seed %s", seed).isEqualTo(model.size());
        if (value != null) {
          assertThat(value.contains(field)).isEqualTo(model.containsKey(name));
          assertThat(value.expiresAtMillis(field)).isEqualTo(model.getOrDefault(name, -1L));
          value.validate();
        }
        continue;
      }
      actual.beginWrite(now, i);
      HashValue existing = actual.modify(KEY, DataType.HASH);
      HashValue value = existing == null ? HashValue.empty(hash) : existing;
      switch (random.nextInt(6)) {
        case 0, 1, 2 -> {
          value.set(field, Ascii.bytes("" + i), LIMITS);
          model.put(name, -1L);
        }
        case 3 -> {
          if (model.containsKey(name)) {
            long expiresAt = now + 1 + random.nextInt(30);
            value.expireAt(field, expiresAt);
            model.put(name, expiresAt);
          }
        }
        case 4 -> {
          assertThat(value.persist(field)).isEqualTo(model.getOrDefault(name, -1L) >= 0);
          model.computeIfPresent(name, (f, old) -> -1L);
        }
        default -> assertThat(value.remove(field)).isEqualTo(model.remove(name) != null);
      }
      if (existing != null || !value.isEmpty()) {
        actual.changed(KEY, value, NotificationClass.HASH, "test");
      }
    }
  }
}
