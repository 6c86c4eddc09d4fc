package io.flotilla.bench.load;

import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/** Fills a standalone server with keys of six types, and writes to random ones at a fixed rate. */
public final class MixedWrites {
  /** The approximate size in an RDB file of one key of each type together. */
  private static final int BYTES_PER_GROUP = 6_000;

  private static final int TYPES = 6;
  private static final int ELEMENTS = 20;
  private static final int ELEMENT_BYTES = 48;

  /** About 1,000 keys. */
  private static final int HOT_GROUPS = 167;

  private static final int BATCH = 100;

  private static final Map<String, String> REMOVALS =
      Map.of("RPUSH", "LPOP", "SADD", "SPOP", "ZADD", "ZPOPMIN");

  private final Set<String> grown = new HashSet<>();
  private final Random random = new Random(42);
  private final int port;
  private final int groups;

  public MixedWrites(int port, long bytes) {
    this.port = port;
    this.groups = (int) Math.max(1, bytes / BYTES_PER_GROUP);
  }

  public void fill() throws IOException {
    try (DataSet.Pipe pipe = new DataSet.Pipe(port)) {
      for (int group = 0; group < groups; group++) {
        for (int type = 0; type < TYPES; type++) {
          for (int element = 0; element < (type == 0 ? 1 : ELEMENTS); element++) {
            pipe.send(write(type, group, element));
          }
        }
      }
      pipe.drain();
    }
  }

  /**
   * Writes until the server refuses, and returns the achieved rate per second.
   *
   * @param hotPercent the share of writes that go to the hot keys; the rest go to any key
   */
  public double runUntilRefused(int perSecond, int hotPercent) throws IOException {
    long startNanos = System.nanoTime();
    try (RespSocket connection = new RespSocket(port, Duration.ofMinutes(1))) {
      for (long sent = 0; ; sent += BATCH) {
        LockSupport.parkNanos(startNanos + sent * 1_000_000_000 / perSecond - System.nanoTime());
        for (int i = 0; i < BATCH; i++) {
          connection.write(randomWrite(hotPercent));
        }
        connection.flush();
        for (int i = 0; i < BATCH; i++) {
          String reply = connection.read();
          if (reply.startsWith("-NOREPLICAS")) {
            return (double) sent * 1e9 / (double) (System.nanoTime() - startNanos);
          } else if (reply.startsWith("-")) {
            throw new IOException("a write failed: " + reply);
          }
        }
      }
    }
  }

  /** Returns a write that keeps the size of its key about constant. */
  private String[] randomWrite(int hotPercent) {
    int group =
        random.nextInt(random.nextInt(100) < hotPercent ? Math.min(groups, HOT_GROUPS) : groups);
    String[] write = write(random.nextInt(TYPES), group, random.nextInt(ELEMENTS));
    String removal = REMOVALS.get(write[0]);
    if (removal == null || grown.add(write[1])) {
      return write;
    }
    grown.remove(write[1]);
    return new String[] {removal, write[1]};
  }

  private String[] write(int type, int group, int element) {
    String text = DataSet.text(random, type == 0 ? ELEMENTS * ELEMENT_BYTES : ELEMENT_BYTES);
    return switch (type) {
      case 0 -> new String[] {"SET", "string:" + group, text, "EX", "86400"};
      case 1 -> new String[] {"HSET", "hash:" + group, "f" + element, text};
      case 2 -> new String[] {"RPUSH", "list:" + group, text};
      case 3 -> new String[] {"SADD", "set:" + group, text};
      case 4 -> new String[] {"ZADD", "zset:" + group, "" + element, text};
      default -> new String[] {"XADD", "stream:" + group, "MAXLEN", "" + ELEMENTS, "*", "f", text};
    };
  }
}
