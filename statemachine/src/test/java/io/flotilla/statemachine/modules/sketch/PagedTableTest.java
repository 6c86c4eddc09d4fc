package io.flotilla.statemachine.modules.sketch;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.testing.TestSeed;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Compares tables, their copies and their captures with plain arrays. */
@SuppressWarnings("ByteBufferBackingArray") // each buffer wraps a whole array
final class PagedTableTest {
  private final Random random = new Random(TestSeed.get());

  @Test
  void copiesAndCapturesAreIndependent() {
    int length = 3 * PagedTable.PAGE_BYTES + 8 * (1 + random.nextInt(100));
    List<PagedTable> tables = new ArrayList<>(List.of(new PagedTable(length)));
    List<ByteBuffer> models = new ArrayList<>(List.of(SketchType.fields(new byte[length])));
    List<ElementChunks> captures = new ArrayList<>();
    List<byte[]> captured = new ArrayList<>();
    for (int step = 0; step < 400; step++) {
      int which = random.nextInt(tables.size());
      PagedTable table = tables.get(which);
      ByteBuffer model = models.get(which);
      switch (random.nextInt(30)) {
        case 0 -> {
          tables.add(table.copy());
          models.add(SketchType.fields(model.array().clone()));
        }
        case 1 -> {
          int count = random.nextInt(length + 1);
          captures.add(table.capture(count));
          captured.add(Arrays.copyOf(model.array(), count));
        }
        default -> overwrite(table, model);
      }
    }

    for (int i = 0; i < tables.size(); i++) {
      assertThat(tables.get(i).getBytes(0, length)).isEqualTo(models.get(i).array());
    }
    for (int i = 0; i < captures.size(); i++) {
      assertThat(bytes(captures.get(i))).isEqualTo(captured.get(i));
    }
  }

  @Test
  void captureRetainsOnlyChangedPages() {
    PagedTable table = new PagedTable(100 * PagedTable.PAGE_BYTES);
    ElementChunks capture = table.capture(table.length());

    table.setByte(0, 1);
    table.setByte(1, 1);
    table.setByte(table.length() - 1, 1);

    assertThat(capture.unsharedBytes()).isEqualTo(2L * PagedTable.PAGE_BYTES);
  }

  private void overwrite(PagedTable table, ByteBuffer model) {
    int at = random.nextInt(table.length());
    long value = random.nextLong();
    switch (random.nextInt(4)) {
      case 0 -> {
        assertThat(table.getByte(at)).isEqualTo(model.get(at) & 0xff);
        table.setByte(at, (int) value);
        model.put(at, (byte) value);
      }
      case 1 -> {
        assertThat(table.getUnsignedInt(at & ~3)).isEqualTo(model.getInt(at & ~3) & 0xffff_ffffL);
        table.setUnsignedInt(at & ~3, value);
        model.putInt(at & ~3, (int) value);
      }
      case 2 -> {
        assertThat(table.getLong(at & ~7)).isEqualTo(model.getLong(at & ~7));
        table.setLong(at & ~7, value);
        model.putLong(at & ~7, value);
      }
      default -> {
        byte[] bytes = new byte[random.nextInt(table.length() - at)];
        random.nextBytes(bytes);
        table.setBytes(at, bytes);
        model.put(at, bytes);
      }
    }
  }

  private static byte[] bytes(ElementChunks capture) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    capture.emitAll(
        new ElementVisitor() {
          @Override
          public void element(byte[] array, int from, int length) {
            throw new AssertionError("a table has no elements");
          }

          @Override
          public void score(double score) {
            throw new AssertionError("a table has no scores");
          }

          @Override
          public void stringChunk(byte[] array, int from, int length) {
            bytes.write(array, from, length);
          }
        });
    return bytes.toByteArray();
  }
}
