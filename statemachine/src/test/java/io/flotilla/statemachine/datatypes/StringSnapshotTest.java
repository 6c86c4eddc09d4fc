package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.PagedBytes;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/**
 * Tests that a snapshot does not see writes to a partly emitted string, and that capturing a long
 * string does not copy it.
 */
class StringSnapshotTest {
  /** A capture in progress and its expected bytes. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record OpenCapture(
      ElementChunks chunks, byte[] expected, ByteArrayOutputStream emitted, int[] next) {
    boolean emitNext() {
      if (next[0] < chunks.count()) {
        chunks.emit(next[0]++, new ChunkCollector(emitted));
      }
      return next[0] < chunks.count();
    }
  }

  private record ChunkCollector(ByteArrayOutputStream emitted) implements ElementVisitor {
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
      emitted.write(array, from, length);
    }
  }

  @Property(tries = 200)
  void capturesEmitPointInTimeContent(@ForAll long seed) {
    Random random = new Random(seed);
    byte[] first = new byte[random.nextInt(6 * StringSnapshot.CHUNK_BYTES)];
    random.nextBytes(first);
    StringValue value =
        random.nextBoolean() ? StringValue.of(first) : StringValue.changedInPlace(first);
    byte[] model = first.clone();
    List<OpenCapture> running = new ArrayList<>();
    for (int step = 0; step < 80; step++) {
      switch (random.nextInt(6)) {
        case 0 -> {
          if (running.size() < 2) {
            running.add(
                new OpenCapture(
                    value.capture(), model.clone(), new ByteArrayOutputStream(), new int[1]));
          }
        }
        case 1, 2 -> {
          byte[] more = new byte[1 + random.nextInt(random.nextInt(10) == 0 ? 100_000 : 50)];
          random.nextBytes(more);
          int offset = random.nextInt(4) == 0 ? model.length : random.nextInt(model.length + 100);
          value.write(offset, more);
          model = Arrays.copyOf(model, Math.max(model.length, offset + more.length));
          System.arraycopy(more, 0, model, offset, more.length);
        }
        case 3 -> {
          int at = random.nextInt(model.length + 10);
          value.set(at, (byte) step);
          model = Arrays.copyOf(model, Math.max(model.length, at + 1));
          model[at] = (byte) step;
        }
        default -> {
          if (!running.isEmpty()) {
            OpenCapture one = running.get(random.nextInt(running.size()));
            if (random.nextInt(20) == 0) {
              one.chunks.close();
              running.remove(one);
            } else if (!one.emitNext()) {
              assertThat(one.emitted.toByteArray()).isEqualTo(one.expected);
              running.remove(one);
            }
          }
        }
      }
    }
    for (OpenCapture one : running) {
      while (one.emitNext()) {
        assertThat(one.next[0]).isPositive();
      }
      assertThat(one.emitted.toByteArray()).isEqualTo(one.expected);
    }
    assertThat(value.bytes()).isEqualTo(model);
  }

  @Property(tries = 200)
  void rollbacksDraftsAndCopiesKeepTheirContent(@ForAll long seed) {
    Random random = new Random(seed);
    StringValue value = StringValue.changedInPlace(new byte[0]);
    byte[] model = {};
    for (int step = 0; step < 12; step++) {
      StringValue copy = value.copy();
      byte[] before = model;
      switch (random.nextInt(3)) {
        case 0 -> model = writeRandomly(random, value, model);
        case 1 -> {
          Checkpoint checkpoint = value.checkpoint(bytes -> {});
          var unused = writeRandomly(random, value, model);
          value = (StringValue) checkpoint.rollBack();
        }
        default -> {
          StringValue draft = value.draft();
          byte[] drafted = writeRandomly(random, draft, model);
          assertThat(draft.copy().contentEquals(drafted)).isTrue();
        }
      }
      assertThat(Arrays.equals(value.bytes(), model)).isTrue();
      assertThat(Arrays.equals(copy.bytes(), before)).isTrue();
    }
  }

  /** Writes around the ends of pages, and returns the expected content. */
  private static byte[] writeRandomly(Random random, StringValue value, byte[] before) {
    byte[] model = before;
    for (int left = 1 + random.nextInt(3); left > 0; left--) {
      int pages = random.nextInt(before.length / PagedBytes.PAGE_BYTES + 4);
      int offset = Math.max(0, pages * PagedBytes.PAGE_BYTES + random.nextInt(-3, 3));
      byte[] bytes = new byte[random.nextInt(random.nextInt(5) == 0 ? 20_000 : 4)];
      random.nextBytes(bytes);
      value.write(offset, bytes);
      model = Arrays.copyOf(model, Math.max(model.length, offset + bytes.length));
      System.arraycopy(bytes, 0, model, offset, bytes.length);
      if (random.nextBoolean()) {
        value.capture().close();
      }
      assertThat(value.contentEquals(model)).isTrue();
    }
    return model;
  }

  @Test
  void writeCopiesOnlyItsPageForACapture() {
    StringValue value = StringValue.changedInPlace(new byte[1 << 20]);
    ElementChunks chunks = value.capture();
    value.set(100_000, (byte) 1);
    value.set(100_001, (byte) 1);

    assertThat(chunks.unsharedBytes()).isEqualTo(PagedBytes.PAGE_BYTES);
  }

  @Test
  void appendDoesNotAffectCapture() {
    StringValue value = StringValue.changedInPlace(new byte[3 * StringSnapshot.CHUNK_BYTES]);
    ElementChunks chunks = value.capture();
    value.append(new byte[] {1, 2, 3});
    ByteArrayOutputStream emitted = new ByteArrayOutputStream();
    chunks.emitAll(new ChunkCollector(emitted));
    assertThat(emitted.toByteArray()).isEqualTo(new byte[3 * StringSnapshot.CHUNK_BYTES]);
  }
}
