package io.flotilla.statemachine.modules.json;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/**
 * JSON values as plain Java objects: a list, an {@link Members object}, or the text of a scalar.
 */
final class JsonModel {
  /** An object, with Redis's order of members. Names are JSON text. */
  static final class Members {
    final List<String> names = new ArrayList<>();
    final List<Object> values = new ArrayList<>();

    void put(String name, Object value) {
      int position = names.indexOf(name);
      if (position < 0) {
        names.add(name);
        values.add(value);
      } else {
        values.set(position, value);
      }
    }

    void remove(int position) {
      Collections.swap(names, position, names.size() - 1);
      Collections.swap(values, position, values.size() - 1);
      names.removeLast();
      values.removeLast();
    }
  }

  /** An array. */
  record Elements(List<Object> values) {}

  private static final List<String> SCALARS =
      List.of("null", "true", "false", "0", "-17", "2.5", "1e300", "\"\"", "\"a\\n\\\"é\\u0001\"");

  private JsonModel() {}

  /** A value of about this many scalars. A few strings and names exceed the size of a leaf. */
  static Object random(Random random, int scalars) {
    if (scalars <= 1 && random.nextInt(8) > 0) {
      return random.nextInt(4) == 0 ? string(random) : SCALARS.get(random.nextInt(SCALARS.size()));
    }
    int count = scalars == 0 ? 0 : random.nextBoolean() ? scalars : Math.min(scalars, 3);
    boolean named = random.nextBoolean();
    Members object = new Members();
    Elements array = new Elements(new ArrayList<>());
    for (int i = 0; i < count; i++) {
      Object value = random(random, scalars == 1 ? 0 : scalars / count);
      if (named) {
        object.put(name(random), value);
      } else {
        array.values().add(value);
      }
    }
    return named ? object : array;
  }

  static String name(Random random) {
    return random.nextInt(50) == 0 ? string(random) : "\"n" + random.nextInt(2000) + '"';
  }

  private static String string(Random random) {
    return '"' + "x".repeat(random.nextInt(random.nextInt(60) == 0 ? 6000 : 40)) + '"';
  }

  /** The values in a container; none for a scalar. */
  static List<Object> children(Object value) {
    return switch (value) {
      case Members object -> object.values;
      case Elements array -> array.values();
      default -> List.of();
    };
  }

  static String text(Object value) {
    StringBuilder text = new StringBuilder();
    append(value, text);
    return text.toString();
  }

  private static void append(Object value, StringBuilder text) {
    if (value instanceof String scalar) {
      text.append(scalar);
      return;
    }
    List<Object> children = children(value);
    text.append(value instanceof Members ? '{' : '[');
    for (int i = 0; i < children.size(); i++) {
      text.append(i == 0 ? "" : ",");
      if (value instanceof Members object) {
        text.append(object.names.get(i)).append(':');
      }
      append(children.get(i), text);
    }
    text.append(value instanceof Members ? '}' : ']');
  }

  /** RFC 7396. */
  static Object merge(Object target, Object patch) {
    if (!(patch instanceof Members changes)) {
      return patch;
    }
    Members result = target instanceof Members object ? object : new Members();
    for (int i = 0; i < changes.names.size(); i++) {
      int position = result.names.indexOf(changes.names.get(i));
      Object change = changes.values.get(i);
      if (!change.equals("null")) {
        result.put(
            changes.names.get(i),
            merge(position < 0 ? "null" : result.values.get(position), change));
      } else if (position >= 0) {
        result.remove(position);
      }
    }
    return result;
  }
}
