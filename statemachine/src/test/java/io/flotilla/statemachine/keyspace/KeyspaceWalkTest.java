package io.flotilla.statemachine.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import java.lang.ref.WeakReference;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/**
 * A walk sees the keyspace exactly as it was when the walk started, regardless of concurrent
 * writes.
 */
class KeyspaceWalkTest {
  private final Keyspace keyspace = new Keyspace(new SipHash(1, 2));
  private final Map<String, String> now = new HashMap<>();
  private final Map<String, String> texts = new HashMap<>();
  private long index;

  /** Collects the keys of a walk, and fails if one is visited twice. */
  private static final class Collected implements KeyspaceWalk.Visitor {
    final Map<String, String> seen = new HashMap<>();
    int announced;

    @Override
    public void range(int slot, int keys) {
      announced += keys;
    }

    @Override
    public int key(byte[] key, Value value, long expiresAtMillis, long version) {
      collect(key, Ascii.text(((StringValue) value).bytes()), expiresAtMillis, version);
      return 1;
    }

    @Override
    public KeyspaceWalk.LargeValue large(
        int slot, byte[] key, Value value, long expiresAtMillis, long version) {
      announced++;
      ElementChunks chunks = value.capture();
      StringBuilder text = new StringBuilder();
      int[] shown = {0};
      return new KeyspaceWalk.LargeValue() {
        @Override
        public int next() {
          chunks.emit(shown[0]++, new ChunkCollector(text));
          if (isDone()) {
            collect(key, text.toString(), expiresAtMillis, version);
          }
          return 100;
        }

        @Override
        public boolean isDone() {
          return shown[0] == chunks.count();
        }

        @Override
        public long unsharedBytes() {
          return chunks.unsharedBytes();
        }

        @Override
        public void close() {
          chunks.close();
        }
      };
    }

    private void collect(byte[] key, String value, long expiresAtMillis, long version) {
      String text = value.hashCode() + "@" + version + "!" + expiresAtMillis;
      assertThat(seen.put(Ascii.text(key), text))
          .as("key %s visited twice", Ascii.text(key))
          .isNull();
    }
  }

  /** Collects a large string. */
  private record ChunkCollector(StringBuilder text) implements ElementVisitor {
    @Override
    public void element(byte[] array, int from, int length) {
      throw new AssertionError("a string must be emitted in chunks");
    }

    @Override
    public void score(double score) {
      throw new AssertionError("a string has no scores");
    }

    @Override
    public void stringChunk(byte[] array, int from, int length) {
      text.append(Ascii.text(Arrays.copyOfRange(array, from, from + length)));
    }
  }

  @Property(tries = 150)
  void walkSeesInitialStateDespiteWrites(@ForAll long seed) {
    Random random = new Random(seed);
    int keys = 1 + random.nextInt(4000);
    for (int i = 0; i < keys; i++) {
      write(random, keys, 9);
    }
    Collected first = new Collected();
    final Map<String, String> expected = Map.copyOf(now);
    KeyspaceWalk walk = Objects.requireNonNull(keyspace.beginWalk(first));
    Collected second = new Collected();
    Map<String, String> secondExpected = Map.of();
    KeyspaceWalk secondWalk = null;
    int rounds = 0;
    boolean more = true;
    while (more) {
      int writes = random.nextInt(400);
      for (int i = 0; i < writes; i++) {
        write(random, keys, 5);
      }
      if (++rounds == 2) {
        secondExpected = Map.copyOf(now);
        secondWalk = Objects.requireNonNull(keyspace.beginWalk(second));
      }
      more = walk.step(1 + random.nextInt(300));
      if (secondWalk != null) {
        more |= secondWalk.step(1 + random.nextInt(300));
      }
    }
    assertThat(first.seen).isEqualTo(expected);
    assertThat(first.announced).isEqualTo(expected.size());
    if (secondWalk != null) {
      assertThat(second.seen).isEqualTo(secondExpected);
    }
  }

  private void write(Random random, int keys, int sets) {
    int number = random.nextInt(keys);
    String name = number % 4 == 0 ? "key:" + number : "{tag}:" + number;
    byte[] key = Ascii.bytes(name);
    keyspace.beginWrite(1, ++index);
    int roll = random.nextInt(11);
    if (roll == 10 && random.nextInt(400) == 0) {
      keyspace.clear(slot -> true);
      now.clear();
    } else if (roll < sets) {
      String text =
          random.nextInt(60) == 0
              ? ("v" + index).repeat(random.nextInt(40_000)) + "v"
              : "v" + index;
      keyspace.put(key, StringValue.of(Ascii.bytes(text)), NotificationClass.STRING, "set");
      now.put(name, text.hashCode() + "@" + index + "!-1");
      texts.put(name, text);
    } else if (roll == 9 && random.nextBoolean()) {
      overwrite(random, name, key);
    } else if (roll < 9) {
      keyspace.remove(key, NotificationClass.GENERIC, "del");
      now.remove(name);
    } else if (keyspace.setExpiresAt(key, 1000 + index, "expire")) {
      now.computeIfPresent(
          name,
          (k, text) -> text.substring(0, text.indexOf('@')) + "@" + index + "!" + (1000 + index));
    }
  }

  /** SETRANGE: modifies in place a value that a walk has captured but not emitted yet. */
  private void overwrite(Random random, String name, byte[] key) {
    StringValue value = keyspace.modify(key, DataType.STRING);
    if (value != null) {
      StringBuilder text = new StringBuilder(texts.getOrDefault(name, ""));
      byte[] written = Ascii.bytes("" + index);
      int offset = random.nextInt(text.length());
      value.write(offset, written);
      keyspace.changed(key, value, NotificationClass.STRING, "setrange");
      text.replace(offset, Math.min(text.length(), offset + written.length), Ascii.text(written));
      texts.put(name, text.toString());
      now.computeIfPresent(
          name,
          (k, known) ->
              text.toString().hashCode() + "@" + index + known.substring(known.indexOf('!')));
    }
  }

  /**
   * The caller may hold on to a walk until the next one. Keys flushed since must still be
   * collectible, or FLUSHALL would free nothing until then.
   */
  @Test
  void closedWalkRetainsNoKeys() {
    keyspace.beginWrite(1, ++index);
    byte[] key = Ascii.bytes("flushed");
    keyspace.put(key, StringValue.of(Ascii.bytes("v")), NotificationClass.STRING, "set");
    WeakReference<RecordPages> pages =
        new WeakReference<>(keyspace.table(keyspace.slotOf(key)).first().pages);
    KeyspaceWalk finished = Objects.requireNonNull(keyspace.beginWalk(new Collected()));
    assertThat(finished.step(Integer.MAX_VALUE)).isFalse();
    KeyspaceWalk canceled = Objects.requireNonNull(keyspace.beginWalk(new Collected()));
    canceled.close();
    keyspace.clear(slot -> true);
    System.gc();
    assertThat(pages.get()).isNull();
    assertThat(finished.isDone()).isTrue(); // keeps both reachable until here
    assertThat(canceled.isDone()).isTrue();
  }

  /** Otherwise the first writes after a snapshot starts would have to encode the whole dataset. */
  @Test
  void writeVisitsOnlyItsOwnKey() {
    keyspace.beginWrite(1, ++index);
    for (int i = 0; i < 300; i++) {
      keyspace.changed(Ascii.bytes("{tag}" + i), StringValue.of(new byte[1]));
    }
    Collected collected = new Collected();
    assertThat(keyspace.beginWalk(collected)).isNotNull();
    for (String key : List.of("{tag}7", "{tag}7", "{tag}new", "{tag}new")) {
      keyspace.changed(Ascii.bytes(key), StringValue.of(new byte[2]));
    }
    assertThat(collected.seen).containsOnlyKeys("{tag}7");
  }

  /** The copy-on-write of each walk costs memory, so their number is limited. */
  @Test
  void walksBeyondLimitAreRejected() {
    KeyspaceWalk one = Objects.requireNonNull(keyspace.beginWalk(new Collected()));
    KeyspaceWalk two = Objects.requireNonNull(keyspace.beginWalk(new Collected()));
    assertThat(keyspace.beginWalk(SlotSet.NONE, new Collected())).isNotNull();
    assertThat(keyspace.beginWalk(new Collected())).isNull();
    one.close();
    assertThat(keyspace.beginWalk(new Collected())).isNotNull();
    two.close();
  }
}
