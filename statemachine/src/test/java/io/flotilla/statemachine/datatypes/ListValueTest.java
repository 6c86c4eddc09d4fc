package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/** Compares a list with an {@code ArrayList} under random operations at the ends and middle. */
class ListValueTest {
  private static final EncodingLimits LIMITS = EncodingLimits.DEFAULT;

  private static List<String> elements(ListValue list) {
    List<String> elements = new ArrayList<>();
    list.forEach(element -> elements.add(Ascii.text(element)));
    return elements;
  }

  private static void push(ListValue list, byte[] element, boolean left, EncodingLimits limits) {
    list.prepareAdd(1, element.length, limits);
    if (left) {
      list.pushLeft(element);
    } else {
      list.pushRight(element);
    }
  }

  private static EncodingLimits limits(int listMaxListpackSize) {
    return new EncodingLimits(
        128, 64, listMaxListpackSize, 0, 512, 128, 64, 128, 64, 4096, 100, 100, 100, 3000);
  }

  @Property(tries = 300)
  void listMatchesModel(@ForAll long seed) {
    Random random = new Random(seed);
    EncodingLimits limits = limits(List.of(-2, -1, -5, 10, 128).get(random.nextInt(5)));
    ListValue list = ListValue.empty();
    List<String> model = new ArrayList<>();
    int distinct = 1 + random.nextInt(30);
    int pushes = 2 + random.nextInt(12);
    for (int step = 0; step < 400; step++) {
      boolean left = random.nextBoolean();
      byte[] element =
          random.nextInt(3) == 0 ? Elements.any(random) : Elements.among(random, distinct);
      switch (random.nextInt(10)) {
        case 0, 1, 2 -> {
          for (int i = 0; i < pushes; i++) {
            push(list, element, left, limits);
            model.add(left ? 0 : model.size(), Ascii.text(element));
          }
        }
        case 3 -> {
          if (!model.isEmpty()) {
            assertThat(Ascii.text(left ? list.popLeft() : list.popRight()))
                .isEqualTo(model.remove(left ? 0 : model.size() - 1));
            list.compactAfterShrink(limits);
          }
        }
        case 4 -> {
          int count = random.nextInt(Math.min(model.size(), 40) + 1);
          if (left) {
            list.removeLeft(count);
            model.subList(0, count).clear();
          } else {
            list.removeRight(count);
            model.subList(model.size() - count, model.size()).clear();
          }
          list.compactAfterShrink(limits);
        }
        case 5 -> {
          if (!model.isEmpty()) {
            int index = random.nextInt(model.size());
            assertThat(Ascii.text(list.get(index))).isEqualTo(model.get(index));
            list.prepareAdd(1, element.length, limits);
            list.set(index, element);
            model.set(index, Ascii.text(element));
            list.compactAfterShrink(limits);
          }
        }
        case 6 -> {
          byte[] pivot = Elements.among(random, distinct);
          int at = model.indexOf(Ascii.text(pivot));
          assertThat(list.insertAtPivot(pivot, left, element, limits)).isEqualTo(at >= 0);
          if (at >= 0) {
            model.add(left ? at : at + 1, Ascii.text(element));
          }
        }
        case 7 -> {
          byte[] target = Elements.among(random, distinct);
          int max = random.nextInt(4) == 0 ? Integer.MAX_VALUE : random.nextInt(3);
          assertThat(list.remove(target, left, max))
              .isEqualTo(removeFromModel(model, Ascii.text(target), left, max));
          list.compactAfterShrink(limits);
        }
        case 8 -> {
          byte[] target = Elements.among(random, distinct);
          int max = random.nextInt(model.size() + 2);
          List<Long> found = new ArrayList<>();
          list.find(target, left, max, found::add);
          assertThat(found).isEqualTo(findInModel(model, Ascii.text(target), left, max));
        }
        default -> {
          int from = random.nextInt(model.size() + 1);
          int count = random.nextInt(model.size() - from + 1);
          List<String> range = new ArrayList<>();
          list.forEach(from, count, visited -> range.add(Ascii.text(visited)));
          assertThat(range).isEqualTo(model.subList(from, from + count));
        }
      }
      list.validate();
      assertThat(list.size()).isEqualTo(model.size());
    }
    assertThat(elements(list)).isEqualTo(model);
  }

  private static long removeFromModel(
      List<String> model, String target, boolean fromTail, int max) {
    long removed = 0;
    while (removed < max) {
      int at = fromTail ? model.lastIndexOf(target) : model.indexOf(target);
      if (at < 0) {
        break;
      }
      model.remove(at);
      removed++;
    }
    return removed;
  }

  private static List<Long> findInModel(
      List<String> model, String target, boolean fromTail, int max) {
    List<Long> found = new ArrayList<>();
    for (int i = 0; i < Math.min(max, model.size()); i++) {
      int at = fromTail ? model.size() - 1 - i : i;
      if (model.get(at).equals(target)) {
        found.add((long) at);
      }
    }
    return found;
  }

  @Property(tries = 100)
  void copyCaptureAndRestoreAreUnaffectedByWrites(@ForAll long seed) {
    Random random = new Random(seed);
    ListValue list = ListValue.empty();
    int length = random.nextInt(2000);
    for (int i = 0; i < length; i++) {
      push(list, Elements.any(random), random.nextBoolean(), LIMITS);
    }
    List<String> before = elements(list);
    ListValue copy = list.copy();
    var captured = list.capture();
    for (int i = 0; i < 200 && !list.isEmpty(); i++) {
      list.set(random.nextInt((int) list.size()), Elements.any(random));
      list.remove(list.get(0), random.nextBoolean(), 1);
      push(list, Elements.any(random), random.nextBoolean(), LIMITS);
    }
    list.validate();

    assertThat(elements(copy)).isEqualTo(before);
    ListValue restored = ListValue.restoring(copy.isLarge());
    Elements.emitted(captured).forEach(element -> restored.restore((byte[]) element));
    restored.validate();
    assertThat(elements(restored)).isEqualTo(before);
    assertThat(restored.encoding()).isEqualTo(copy.encoding());
  }

  /** Redis 7.2: a list is a listpack up to one node's size, and again below half of it. */
  @Test
  void listConvertsAtNodeSizeAndBackAtHalf() {
    EncodingLimits ten = limits(10);
    ListValue list = ListValue.empty();
    for (int i = 0; i < 10; i++) {
      push(list, Ascii.bytes("e" + i), false, ten);
    }
    assertThat(list.encoding()).isEqualTo("listpack");
    push(list, Ascii.bytes("e10"), false, ten);
    assertThat(list.encoding()).isEqualTo("quicklist");
    list.removeLeft(5);
    list.compactAfterShrink(ten);
    assertThat(list.encoding()).isEqualTo("quicklist");
    list.removeLeft(1);
    list.compactAfterShrink(ten);
    assertThat(list.encoding()).isEqualTo("listpack");
    assertThat(elements(list)).containsExactly("e6", "e7", "e8", "e9", "e10");
  }

  @Test
  void queueMemoryStaysBounded() {
    ListValue queue = ListValue.empty();
    for (int i = 0; i < 100; i++) {
      push(queue, Ascii.bytes("job:" + i), false, LIMITS);
    }
    for (int i = 100; i < 100_000; i++) {
      push(queue, Ascii.bytes("job:" + i), false, LIMITS);
      assertThat(Ascii.text(queue.popLeft())).isEqualTo("job:" + (i - 100));
    }
    queue.validate();
    assertThat(queue.capacity()).isLessThan(3000);
  }
}
