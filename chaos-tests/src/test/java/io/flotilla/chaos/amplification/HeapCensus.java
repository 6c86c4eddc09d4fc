package io.flotilla.chaos.amplification;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * A node's memory at one instant after a full collection, by what holds it. It comes from a heap
 * dump, in which the reservations cannot change while the objects are counted. Sizes are in bytes,
 * and include G1's rounding.
 *
 * @param data the keyspaces of the replicas
 * @param logCaches the cached log entries and their free blocks
 * @param held all other objects that outlive a task, which are those that a field or a waiting
 *     thread refers to
 * @param direct the direct buffers, without the free parts of Netty's pools
 * @param reserved the total of the pool's reservations
 * @param uses the names of all uses of the pool
 * @param holders the held bytes by the nearest class that is not a general container
 */
record HeapCensus(
    long data,
    long logCaches,
    long held,
    long direct,
    long reserved,
    List<String> uses,
    Map<String, Long> reservedByUse,
    Map<String, Holder> holders) {
  private static final String STATE_MACHINE = "io.flotilla.statemachine.";
  private static final String LOG_STORAGE = "io.flotilla.node.raft.storage.";
  private static final int REPORTED_HOLDERS = 5;
  private static final int PATH_LENGTH = 7;

  /** The bit of a thread's status that is set while it waits or is parked. */
  private static final int WAITING = 0x80;

  /**
   * The objects of one holder.
   *
   * @param path the classes through which a root refers to one of them, nearest first
   */
  record Holder(long bytes, String path) {}

  /** Makes a JVM collect fully and write its heap to this file, which is then deleted. */
  static HeapCensus take(ProcessHandle jvm, Path file) throws IOException {
    Path jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd");
    Path output = Path.of(file + ".log");
    Process process =
        new ProcessBuilder(
                jcmd.toString(),
                "-J-XX:TieredStopAtLevel=1",
                "-J-Dsun.tools.attach.attachTimeout=" + TestTimeouts.WAIT.toMillis(),
                "" + jvm.pid(),
                "GC.heap_dump",
                file.toString())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      Awaitility.await("the heap dump").atMost(TestTimeouts.WAIT).until(() -> !process.isAlive());
    } finally {
      process.destroyForcibly();
    }
    assertThat(Files.readString(output)).contains("Heap dump file created");
    try (HeapDump dump = new HeapDump(file)) {
      return of(dump, thread -> isWaiting(dump, thread));
    }
  }

  /** Reads and deletes the dump of a node that ran out of memory. Its tasks count as held. */
  static HeapCensus ofExhausted(Path file) throws IOException {
    try (HeapDump dump = new HeapDump(file)) {
      return of(dump, thread -> true);
    }
  }

  private static HeapCensus of(HeapDump dump, IntPredicate holdsItsLocals) {
    Marking marking = new Marking(dump);
    dump.instancesOf(STATE_MACHINE + "apply.ShardStateMachine")
        .forEach(machine -> marking.addRoot(dump.reference(machine, "databases")));
    long data = marking.mark(HeapCensus::mayBeData);

    dump.instancesOf(LOG_STORAGE + "PackedEntryCache").forEach(marking::addRoot);
    dump.instancesOf(LOG_STORAGE + "BlockPool").forEach(marking::addRoot);
    long logCaches = marking.mark(name -> true);

    marking.beginHolders();
    dump.globalRoots().forEach(marking::addRoot);
    long held = marking.mark(name -> true);
    dump.forEachLocal(holdsItsLocals, marking::addRoot);
    held += marking.mark(name -> true);

    Map<String, Long> byUse = new TreeMap<>();
    long reserved =
        dump.instancesOf("io.flotilla.node.heap.MemoryPool")
            .mapToLong(pool -> counter(dump, dump.reference(pool, "reservedBytes")))
            .sum();
    dump.instancesOf("io.flotilla.node.heap.Reservation")
        .forEach(each ->
            byUse.merge(
                dump.text(dump.reference(dump.reference(each, "use"), "name")),
                counter(dump, dump.reference(each, "bytes")),
                Long::sum));
    byUse.values().removeIf(bytes -> bytes == 0);
    List<String> uses =
        dump.instancesOf("io.flotilla.node.heap.MemoryUse")
            .mapToObj(use -> dump.text(dump.reference(use, "name")))
            .toList();
    return new HeapCensus(
        data, logCaches, held, directBytes(dump), reserved, uses, byUse, marking.holders());
  }

  /** A keyspace also refers to its observers, and to the scans that write its snapshots. */
  private static boolean mayBeData(String name) {
    return name.startsWith(STATE_MACHINE)
        ? !name.startsWith(STATE_MACHINE + "apply.")
            && !name.startsWith(STATE_MACHINE + "snapshot.")
        : name.startsWith("java.util.") || name.startsWith("[");
  }

  private static boolean isWaiting(HeapDump dump, int thread) {
    return dump.className(thread).equals("java.lang.VirtualThread")
        ? dump.reference(thread, "carrierThread") == HeapDump.NULL
        : (dump.field(dump.reference(thread, "holder"), "threadStatus") & WAITING) != 0;
  }

  /**
   * The JDK counts Netty's buffers, but not those that Ratis's copy allocates without a cleaner.
   */
  private static long directBytes(HeapDump dump) {
    String netty = "io.netty.util.internal.PlatformDependent.DIRECT_MEMORY_COUNTER";
    long free =
        dump.instancesOf("io.netty.buffer.PoolChunk")
            .filter(chunk -> dump.className(dump.reference(chunk, "arena")).endsWith("DirectArena"))
            .mapToLong(chunk -> dump.field(chunk, "freeBytes"))
            .sum();
    return Stream.of("java.nio.Bits.RESERVED_MEMORY", "org.apache.ratis.thirdparty." + netty)
            .mapToLong(name -> counter(dump, dump.staticReference(name)))
            .sum()
        - free;
  }

  private static long counter(HeapDump dump, int atomicLong) {
    return atomicLong == HeapDump.NULL ? 0 : dump.field(atomicLong, "value");
  }

  /** Describes the holders that have grown most since an earlier census. */
  String growthSince(HeapCensus base) {
    Map<String, Long> growth = new HashMap<>();
    holders.forEach((name, holder) -> {
      Holder before = base.holders.get(name);
      growth.put(holder.path, holder.bytes - (before == null ? 0 : before.bytes));
    });
    return growth.entrySet().stream()
        .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
        .limit(REPORTED_HOLDERS)
        .map(each -> "%n    %d KiB: %s".formatted(each.getValue() >> 10, each.getKey()))
        .collect(joining());
  }

  /** A breadth-first search that counts each object once. */
  private static final class Marking {
    private static final int UNMARKED = -2;

    private final HeapDump dump;
    private final int[] parents;
    private final int[] queue;
    private int head;
    private int tail;
    private int firstHeld;

    Marking(HeapDump dump) {
      this.dump = dump;
      parents = new int[dump.size()];
      queue = new int[dump.size()];
      Arrays.fill(parents, UNMARKED);
    }

    void addRoot(int object) {
      if (object != HeapDump.NULL) { // A dump can show an object before its constructor has ended.
        add(object, HeapDump.NULL);
      }
    }

    private void add(int object, int parent) {
      if (parents[object] == UNMARKED) {
        parents[object] = parent;
        queue[tail++] = object;
      }
    }

    /** Marks what the new roots reach through objects of these classes, and returns its size. */
    long mark(Predicate<String> classes) {
      long bytes = 0;
      for (; head < tail; head++) {
        int object = queue[head];
        bytes += dump.bytes(object);
        dump.forEachReference(
            object,
            target -> {
              if (parents[target] == UNMARKED && classes.test(dump.className(target))) {
                add(target, object);
              }
            });
      }
      return bytes;
    }

    void beginHolders() {
      firstHeld = tail;
    }

    /** Groups the objects that were marked since {@link #beginHolders}. */
    Map<String, Holder> holders() {
      int[] owners = new int[dump.size()];
      long[] owned = new long[dump.size()];
      for (int i = firstHeld; i < tail; i++) {
        int object = queue[i];
        boolean owns = parents[object] == HeapDump.NULL || !isContainer(dump.className(object));
        owners[object] = owns ? object : owners[parents[object]];
        owned[owners[object]] += dump.bytes(object);
      }
      Map<String, Long> totals = new HashMap<>();
      Map<String, Integer> largest = new HashMap<>();
      IntStream.range(0, owned.length)
          .filter(owner -> owned[owner] > 0)
          .forEach(owner -> {
            totals.merge(dump.className(owner), owned[owner], Long::sum);
            largest.merge(dump.className(owner), owner, (a, b) -> owned[a] >= owned[b] ? a : b);
          });
      Map<String, Holder> holders = new HashMap<>();
      largest.forEach((name, owner) ->
          holders.put(name, new Holder(totals.getOrDefault(name, 0L), path(owner))));
      return holders;
    }

    private static boolean isContainer(String name) {
      return name.startsWith("[") || name.startsWith("java.") || name.contains(".protobuf.");
    }

    private String path(int object) {
      List<String> names = new ArrayList<>();
      for (int at = object; at != HeapDump.NULL && names.size() < PATH_LENGTH; at = parents[at]) {
        String name = dump.className(at);
        String simple = name.replaceAll("\\$\\$Lambda.*", "::lambda").replaceAll(".*\\.", "");
        if ((!isContainer(name) || parents[at] == HeapDump.NULL) && !names.contains(simple)) {
          names.add(simple);
        }
      }
      return String.join(" < ", names);
    }
  }
}
