package io.flotilla.statemachine.modules.json;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.modules.json.JsonModel.Elements;
import io.flotilla.statemachine.modules.json.JsonModel.Members;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares random updates of small and large documents with a model of plain collections. */
final class JsonModelTest {
  private final Random random = new Random(TestSeed.get());
  private final JsonShard leader = new JsonShard();

  @Test
  void smallDocumentsMatchTheModel() {
    for (int run = 0; run < TestScale.of(10); run++) {
      check(10, 100);
    }
  }

  /** These documents cross the size of a packed container in both directions. */
  @Test
  @Tag("slow")
  void largeDocumentsMatchTheModel() {
    for (int run = 0; run < TestScale.of(10); run++) {
      check(300, 150);
      check(6000, 60);
    }
  }

  private void check(int scalars, int steps) {
    Elements root = new Elements(new ArrayList<>(List.of(JsonModel.random(random, scalars), "0")));
    leader.run("JSON.SET", "{a}k", "$", JsonModel.text(root));
    JsonShard replica = leader.restored();
    String copied = "nil";
    leader.run("DEL", "{a}copy");
    for (int step = 0; step < steps; step++) {
      Object[] command = update(root, scalars);
      String reply = leader.run(command);
      assertThat(reply).doesNotStartWith("-ERR").isEqualTo(replica.run(command));
      String expected = JsonModel.text(root);
      assertThat(leader.run("JSON.GET", "{a}k")).as("after %s", command[0]).isEqualTo(expected);
      if (step % 10 == 9) {
        assertThat(leader.run("JSON.GET", "{a}copy")).isEqualTo(copied);
        leader.run("COPY", "{a}k", "{a}copy", "REPLACE");
        copied = expected;
        replica = leader.restored();
        assertIndependentOfHistory(replica, expected);
      }
    }
  }

  private void assertIndependentOfHistory(JsonShard replica, String text) {
    assertThat(replica.shard.snapshot()).isEqualTo(leader.shard.snapshot());
    JsonShard parsed = new JsonShard();
    parsed.run("JSON.SET", "{a}k", "$", text);
    assertThat(leader.run("MEMORY", "USAGE", "{a}k"))
        .isEqualTo(replica.run("MEMORY", "USAGE", "{a}k"))
        .isEqualTo(parsed.run("MEMORY", "USAGE", "{a}k"));
  }

  /** Changes the model at a random place, and returns the command that does the same. */
  private Object[] update(Elements root, int scalars) {
    List<Object> siblings = root.values();
    int position = 0;
    StringBuilder path = new StringBuilder("$[0]");
    while (!JsonModel.children(siblings.get(position)).isEmpty() && random.nextInt(3) == 0) {
      Object parent = siblings.get(position);
      siblings = JsonModel.children(parent);
      position = random.nextInt(siblings.size());
      path.append('[')
          .append(parent instanceof Members object ? object.names.get(position) : "" + position)
          .append(']');
    }
    Object value = JsonModel.random(random, random.nextInt(4) == 0 ? random.nextInt(scalars) : 1);
    String text = JsonModel.text(value);
    Object target = siblings.get(position);
    if (target instanceof String || random.nextInt(20) == 0) {
      siblings.set(position, value);
      return new Object[] {"JSON.SET", "{a}k", path, text};
    }
    if (target instanceof Members object) {
      return updateObject(object, path.toString(), value);
    }
    return updateArray(JsonModel.children(target), path.toString(), value);
  }

  private Object[] updateObject(Members object, String path, Object value) {
    int choice = random.nextInt(4);
    if (choice == 0 && !object.names.isEmpty()) {
      TreeSet<Integer> positions = new TreeSet<>();
      random.ints(1 + random.nextInt(300), 0, object.names.size()).forEach(positions::add);
      List<String> names = new ArrayList<>();
      for (int position : positions.descendingSet()) {
        if (names.isEmpty() || object.names.get(position).length() < 100) {
          names.add(object.names.get(position));
          object.remove(position);
        }
      }
      return new Object[] {"JSON.DEL", "{a}k", path + names};
    }
    if (choice == 1) {
      Members patch = new Members();
      for (int i = random.nextInt(200); i > 0; i--) {
        patch.put(
            JsonModel.name(random), random.nextBoolean() ? "null" : JsonModel.random(random, 1));
      }
      String text = JsonModel.text(patch);
      JsonModel.merge(object, patch);
      return new Object[] {"JSON.MERGE", "{a}k", path, text};
    }
    String name = JsonModel.name(random);
    object.put(name, value);
    return new Object[] {"JSON.SET", "{a}k", path + "[" + name + "]", JsonModel.text(value)};
  }

  private Object[] updateArray(List<Object> array, String path, Object value) {
    int index = random.nextInt(array.size() + 1);
    return switch (index == array.size() ? 0 : random.nextInt(6)) {
      case 1 -> {
        array.remove(index);
        yield new Object[] {"JSON.ARRPOP", "{a}k", path, index};
      }
      case 2 -> {
        int stop = index / 2 + random.nextInt(array.size() - index / 2);
        array.subList(stop + 1, array.size()).clear();
        array.subList(0, index / 2).clear();
        yield new Object[] {"JSON.ARRTRIM", "{a}k", path, index / 2, stop};
      }
      case 3 -> {
        int stride = 1 + random.nextInt(5);
        for (int i = array.size() - 1; i >= index; i -= stride) {
          array.remove(i);
        }
        String slice = "[:" + (index == 0 ? "" : index - 1) + ":-" + stride + "]";
        yield new Object[] {"JSON.DEL", "{a}k", path + slice};
      }
      default -> {
        List<Object> values = new ArrayList<>(List.of(value));
        for (int i = random.nextInt(3) == 0 ? random.nextInt(1000) : 0; i > 0; i--) {
          values.add(JsonModel.random(random, 1));
        }
        array.addAll(index, values);
        yield Stream.concat(
                Stream.<Object>of("JSON.ARRINSERT", "{a}k", path, index),
                values.stream().map(JsonModel::text))
            .toArray();
      }
    };
  }
}
