package io.flotilla.chaos.amplification;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * The object graph in an HPROF file of a 64-bit HotSpot JVM. Objects are numbered from 0, and
 * {@link #NULL} is the null reference. Closing deletes the file.
 */
final class HeapDump implements Closeable {
  static final int NULL = -1;

  private static final int WINDOW_BYTES = 1 << 30;
  private static final int MAX_NAME_BYTES = 1 << 16;
  private static final int FILE_HEADER_BYTES = 31;

  // The tags of records, and of the parts of a heap record.
  private static final int STRING = 0x01;
  private static final int LOAD_CLASS = 0x02;
  private static final int HEAP = 0x0C;
  private static final int HEAP_SEGMENT = 0x1C;
  private static final int GLOBAL_ROOT = 0x01;
  private static final int NATIVE_FRAME_ROOT = 0x02;
  private static final int JAVA_FRAME_ROOT = 0x03;
  private static final int CLASS_ROOT = 0x05;
  private static final int THREAD_ROOT = 0x08;
  private static final int CLASS = 0x20;
  private static final int INSTANCE = 0x21;
  private static final int OBJECT_ARRAY = 0x22;
  private static final int PRIMITIVE_ARRAY = 0x23;

  private static final int REFERENCE = 2;

  /** The size of a value in the file, by its type. */
  private static final int[] VALUE_BYTES = {0, 0, 8, 0, 1, 2, 4, 8, 1, 2, 4, 8};

  // The layout in the JVM, with compressed references. Compact headers are 4 bytes smaller.
  private static final int HEADER_BYTES = 12;
  private static final int REFERENCE_BYTES = 4;

  /** G1's region in a heap of up to 2 GiB. */
  private static final int REGION_BYTES = 1 << 20;

  private record Field(String name, int type) {}

  private record Type(String name, long superId, List<Field> fields) {}

  /** A local variable of a thread. */
  private record Local(int threadSerial, long id) {}

  private final Path file;
  private final FileChannel channel;
  private final List<ByteBuffer> windows = new ArrayList<>();
  private final Map<Long, Long> stringRecords = new HashMap<>();
  private final Map<Long, String> classNames = new HashMap<>();
  private final Map<Long, Type> types = new HashMap<>();
  private final Map<String, Long> statics = new HashMap<>();
  private final Map<Integer, Long> threads = new HashMap<>();
  private final List<Long> globals = new ArrayList<>();
  private final List<Local> locals = new ArrayList<>();

  /** The sorted IDs of all objects, and the position of each one's record. */
  private final long[] ids;

  private final long[] positions;

  HeapDump(Path file) throws IOException {
    this.file = file;
    channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE);
    long size = channel.size();
    for (long start = 0; start < size; start += WINDOW_BYTES) {
      long length = Math.min(size - start, WINDOW_BYTES + MAX_NAME_BYTES);
      windows.add(channel.map(FileChannel.MapMode.READ_ONLY, start, length));
    }
    LongStream.Builder objects = LongStream.builder();
    for (long at = FILE_HEADER_BYTES; at < size; ) {
      long body = at + 9;
      long end = body + number(at + 5, 4);
      switch (tag(at)) {
        case STRING -> stringRecords.put(id(body), at);
        case LOAD_CLASS -> classNames.put(id(body + 4), string(id(body + 16)).replace('/', '.'));
        case HEAP, HEAP_SEGMENT -> {
          for (long part = body; part < end; ) {
            part = readPart(part, objects);
          }
        }
        default -> {}
      }
      at = end;
    }
    long[] inFileOrder = objects.build().toArray();
    ids = Arrays.stream(inFileOrder).map(at -> id(at + 1)).sorted().toArray();
    positions = new long[ids.length];
    for (long at : inFileOrder) {
      positions[object(id(at + 1))] = at;
    }
  }

  /** Returns the position of the next part. */
  private long readPart(long at, LongStream.Builder objects) throws IOException {
    long id = id(at + 1);
    if (tag(at) >= INSTANCE) {
      objects.add(at);
    }
    return switch (tag(at)) {
      case GLOBAL_ROOT -> {
        globals.add(id);
        yield at + 17;
      }
      case NATIVE_FRAME_ROOT, JAVA_FRAME_ROOT -> {
        locals.add(new Local((int) number(at + 9, 4), id));
        yield at + 17;
      }
      case THREAD_ROOT -> {
        threads.put((int) number(at + 9, 4), id);
        yield at + 17;
      }
      case CLASS_ROOT -> at + 9;
      case CLASS -> readClass(at);
      case INSTANCE -> at + 25 + number(at + 21, 4);
      case OBJECT_ARRAY -> at + 25 + Long.BYTES * length(at);
      case PRIMITIVE_ARRAY -> at + 18 + VALUE_BYTES[tag(at + 17)] * length(at);
      default -> throw new IOException("unknown tag " + tag(at) + " at " + at + " of " + file);
    };
  }

  private long readClass(long start) {
    String name = requireNonNull(classNames.get(id(start + 1)));
    long at = start + 69; // HotSpot writes no constant pool.
    for (long left = number(at - 2, 2); left > 0; left--) {
      int type = tag(at + 8);
      long value = number(at + 9, VALUE_BYTES[type]);
      statics.put(name + "." + string(id(at)), value);
      if (type == REFERENCE) {
        globals.add(value);
      }
      at += 9 + VALUE_BYTES[type];
    }
    List<Field> fields = new ArrayList<>();
    at += 2;
    for (long left = number(at - 2, 2); left > 0; left--, at += 9) {
      fields.add(new Field(string(id(at)), tag(at + 8)));
    }
    types.put(id(start + 1), new Type(name, id(start + 13), fields));
    return at;
  }

  int size() {
    return ids.length;
  }

  /** The threads, and the objects that static fields and native code refer to. */
  IntStream globalRoots() {
    return IntStream.concat(
            globals.stream().mapToInt(this::object),
            threads.values().stream().mapToInt(this::object))
        .filter(each -> each != NULL);
  }

  /** Passes on the objects in the local variables of the threads that are accepted. */
  void forEachLocal(IntPredicate acceptsThread, IntConsumer action) {
    for (Local local : locals) {
      int thread = object(threads.getOrDefault(local.threadSerial, 0L));
      if (thread != NULL && object(local.id) != NULL && acceptsThread.test(thread)) {
        action.accept(object(local.id));
      }
    }
  }

  IntStream instancesOf(String className) {
    return IntStream.range(0, size()).filter(each -> className(each).equals(className));
  }

  String className(int object) {
    long at = positions[object];
    return switch (tag(at)) {
      case INSTANCE -> typeOf(at).name;
      case OBJECT_ARRAY -> "[references]";
      default -> "[primitives]";
    };
  }

  /** The heap that the object occupies. One of half a region or more shares none of its regions. */
  long bytes(int object) {
    long at = positions[object];
    long bytes = HEADER_BYTES;
    switch (tag(at)) {
      case OBJECT_ARRAY -> bytes += Integer.BYTES + REFERENCE_BYTES * length(at);
      case PRIMITIVE_ARRAY -> bytes += Integer.BYTES + VALUE_BYTES[tag(at + 17)] * length(at);
      default -> {
        for (Type type = typeOf(at); type != null; type = types.get(type.superId)) {
          for (Field field : type.fields) {
            bytes += field.type == REFERENCE ? REFERENCE_BYTES : VALUE_BYTES[field.type];
          }
        }
      }
    }
    long unit = bytes > REGION_BYTES / 2 ? REGION_BYTES : Long.BYTES;
    return Math.ceilDiv(bytes, unit) * unit;
  }

  /** Passes on the objects that this one refers to, except through a weak or similar reference. */
  void forEachReference(int object, IntConsumer action) {
    long at = positions[object];
    long value = at + 25;
    if (tag(at) == OBJECT_ARRAY) {
      for (long left = length(at); left > 0; left--, value += Long.BYTES) {
        visit(value, action);
      }
    } else if (tag(at) == INSTANCE) {
      for (Type type = typeOf(at); type != null; type = types.get(type.superId)) {
        boolean isWeak = type.name.equals("java.lang.ref.Reference");
        for (Field field : type.fields) {
          if (field.type == REFERENCE && !isWeak) {
            visit(value, action);
          }
          value += VALUE_BYTES[field.type];
        }
      }
    }
  }

  private void visit(long at, IntConsumer action) {
    int target = object(id(at));
    if (target != NULL) {
      action.accept(target);
    }
  }

  /** The object in a field. */
  int reference(int object, String name) {
    return object(field(object, name));
  }

  /** The bits in a field. */
  long field(int object, String name) {
    long value = positions[object] + 25;
    for (Type type = typeOf(positions[object]); type != null; type = types.get(type.superId)) {
      for (Field field : type.fields) {
        if (field.name.equals(name)) {
          return number(value, VALUE_BYTES[field.type]);
        }
        value += VALUE_BYTES[field.type];
      }
    }
    throw new AssertionError(className(object) + " has no field " + name);
  }

  /** The object in a static field, given with its class; {@link #NULL} if that is not loaded. */
  int staticReference(String name) {
    return object(statics.getOrDefault(name, 0L));
  }

  /** The content of a Latin-1 string. */
  String text(int string) {
    long array = positions[reference(string, "value")];
    return decode(array + 18, length(array));
  }

  private int object(long id) {
    return id == 0 ? NULL : Math.max(NULL, Arrays.binarySearch(ids, id));
  }

  private Type typeOf(long instance) {
    return requireNonNull(types.get(id(instance + 13)));
  }

  private long length(long array) {
    return number(array + 13, 4);
  }

  private String string(long id) {
    long at = requireNonNull(stringRecords.get(id));
    return decode(at + 17, number(at + 5, 4) - Long.BYTES);
  }

  private String decode(long at, long length) {
    byte[] text = new byte[(int) length];
    windows.get((int) (at / WINDOW_BYTES)).get((int) (at % WINDOW_BYTES), text);
    return new String(text, UTF_8);
  }

  private int tag(long at) {
    return (int) number(at, 1);
  }

  private long id(long at) {
    return number(at, Long.BYTES);
  }

  private long number(long at, int bytes) {
    ByteBuffer window = windows.get((int) (at / WINDOW_BYTES));
    int offset = (int) (at % WINDOW_BYTES);
    return switch (bytes) {
      case 1 -> Byte.toUnsignedLong(window.get(offset));
      case 2 -> Short.toUnsignedLong(window.getShort(offset));
      case 4 -> Integer.toUnsignedLong(window.getInt(offset));
      default -> window.getLong(offset);
    };
  }

  @Override
  public void close() throws IOException {
    channel.truncate(0); // A mapped file keeps its disk space until its buffers are collected.
    channel.close();
    Files.delete(file);
  }
}
