package io.flotilla.statemachine.amplification;

import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.keyspace.Databases;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Measures the live heap of a shard's keys by following their references, so a test needs neither a
 * collection nor a JVM of its own. Objects are laid out as in a node with the launcher's flags:
 * compact headers, references of four bytes, and G1's regions of 1 MiB.
 */
final class ReachableHeap {
  static final long REGION_BYTES = 1 << 20;

  private static final int HEADER_BYTES = 8;
  private static final int REFERENCE_BYTES = 4;
  private static final int CONTAINER_BYTES = 40;
  private static final int MAP_ENTRY_BYTES = 32;

  /** Listeners lead to the rest of the state machine, which has other accounts. */
  private static final Pattern OTHER_STATE =
      Pattern.compile("\\$\\$Lambda|\\.statemachine\\.(apply|blocking|changes|snapshot)\\.");

  private record Shape(long bytes, List<Field> references) {}

  private static final ClassValue<Shape> SHAPES =
      new ClassValue<>() {
        @Override
        protected Shape computeValue(Class<?> type) {
          return shapeOf(type);
        }
      };

  private final Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
  private final Deque<Object> unvisited = new ArrayDeque<>();

  private ReachableHeap() {}

  /** The bytes that the databases of this state machine keep alive. Shared objects count once. */
  static long of(ShardStateMachine machine) {
    ReachableHeap heap = new ReachableHeap();
    heap.reach(databasesOf(machine));
    long bytes = 0;
    while (!heap.unvisited.isEmpty()) {
      bytes += heap.visit(heap.unvisited.pop());
    }
    return bytes;
  }

  static Databases databasesOf(ShardStateMachine machine) {
    try {
      Field field = ShardStateMachine.class.getDeclaredField("databases");
      field.setAccessible(true);
      return (Databases) field.get(machine);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("cannot read the state machine's databases", e);
    }
  }

  private void reach(@Nullable Object object) {
    if (object != null && seen.add(object)) {
      unvisited.push(object);
    }
  }

  /** The JDK's containers are closed to reflection, so their sizes are modeled. */
  private long visit(Object object) {
    return switch (object) {
      case Object[] array -> {
        Arrays.stream(array).forEach(this::reach);
        yield ofArray(array.length, REFERENCE_BYTES);
      }
      case Map<?, ?> map -> {
        map.keySet().forEach(this::reach);
        map.values().forEach(this::reach);
        yield CONTAINER_BYTES + (long) MAP_ENTRY_BYTES * map.size();
      }
      case Collection<?> elements -> {
        elements.forEach(this::reach);
        yield 2 * HEADER_BYTES + ofArray(elements.size(), REFERENCE_BYTES);
      }
      case BitSet bits -> 3 * HEADER_BYTES + ofArray(bits.size() / Long.SIZE, Long.BYTES);
      default ->
          object.getClass().isArray()
              ? ofArray(Array.getLength(object), widthOf(object.getClass().componentType()))
              : visitFields(object);
    };
  }

  private long visitFields(Object object) {
    Shape shape = SHAPES.get(object.getClass());
    try {
      for (Field field : shape.references) {
        reach(field.get(object));
      }
    } catch (IllegalAccessException e) {
      throw new LinkageError("cannot read a field of " + object.getClass(), e);
    }
    return shape.bytes;
  }

  private static Shape shapeOf(Class<?> type) {
    if (type.isEnum() || OTHER_STATE.matcher(type.getName()).find()) {
      return new Shape(0, List.of());
    }
    long bytes = HEADER_BYTES;
    List<Field> references = new ArrayList<>();
    for (Class<?> each = type; each != null; each = each.getSuperclass()) {
      for (Field field : each.getDeclaredFields()) {
        if (!Modifier.isStatic(field.getModifiers())) {
          bytes += widthOf(field.getType());
          if (!field.getType().isPrimitive() && field.trySetAccessible()) {
            references.add(field);
          }
        }
      }
    }
    return new Shape(aligned(bytes), references);
  }

  private static int widthOf(Class<?> type) {
    return switch (type.getName()) {
      case "byte", "boolean" -> Byte.BYTES;
      case "short", "char" -> Short.BYTES;
      case "long", "double" -> Long.BYTES;
      default -> REFERENCE_BYTES;
    };
  }

  /** An array above half a region has whole regions, and a long one shares the end of its own. */
  private static long ofArray(long length, int width) {
    long bytes = aligned(HEADER_BYTES + Integer.BYTES + length * width);
    if (bytes > REGION_BYTES / 2) {
      return Math.ceilDiv(bytes, REGION_BYTES) * REGION_BYTES;
    }
    return bytes > REGION_BYTES / 16 ? REGION_BYTES / (REGION_BYTES / bytes) : bytes;
  }

  private static long aligned(long bytes) {
    return Math.ceilDiv(bytes, Long.BYTES) * Long.BYTES;
  }
}
