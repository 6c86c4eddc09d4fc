package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Data sets of one type each. Every server receives the same commands in the same order. */
public enum DataSet {
  STRINGS("1 M strings of 64 bytes", 1_000_000) {
    @Override
    void fill(Pipe pipe, int elements) throws IOException {
      for (int i = 0; i < elements; i++) {
        pipe.send("SET", Load.key(i), text(pipe.random, 64));
      }
    }
  },
  HASHES("100 k hashes of 100 fields", 10_000_000) {
    @Override
    void fill(Pipe pipe, int elements) throws IOException {
      for (int i = 0; i < elements; i += 100) {
        pipe.sendHundred("HSET", "hash:" + i, j -> List.of("field:" + j, text(pipe.random, 16)));
      }
    }
  },
  SORTED_SET("a sorted set of 4 M members", 4_000_000) {
    @Override
    void fill(Pipe pipe, int elements) throws IOException {
      for (int i = 0; i < elements; i += 100) {
        int first = i;
        pipe.sendHundred(
            "ZADD",
            "sorted set",
            j -> List.of(integer(pipe.random, 1_000_000_000), "member:" + (first + j)));
      }
    }
  },
  LISTS("100 k lists of 100 elements", 10_000_000) {
    @Override
    void fill(Pipe pipe, int elements) throws IOException {
      for (int i = 0; i < elements; i += 100) {
        pipe.sendHundred("RPUSH", "list:" + i, j -> List.of(text(pipe.random, 16)));
      }
    }
  },
  INTEGER_SETS("400 k sets of 100 integers", 40_000_000) {
    @Override
    void fill(Pipe pipe, int elements) throws IOException {
      for (int i = 0; i < elements; i += 100) {
        pipe.sendHundred(
            "SADD",
            "set:" + i,
            j -> List.of(Integer.toString(j * 10_000 + pipe.random.nextInt(10_000))));
      }
    }
  },
  STREAM("a stream of 10 M entries of 3 fields", 10_000_000) {
    @Override
    void fill(Pipe pipe, int elements) throws IOException {
      for (int i = 0; i < elements; i++) {
        pipe.send(
            "XADD",
            "stream",
            (1_700_000_000_000L + i * 7L) + "-0",
            "sensor",
            integer(pipe.random, 1000),
            "temperature",
            integer(pipe.random, 400),
            "state",
            text(pipe.random, 8));
      }
    }
  };

  private final String description;
  private final int elements;

  DataSet(String description, int elements) {
    this.description = description;
    this.elements = elements;
  }

  /** Returns the number of elements, or of keys for strings. */
  public int elements(boolean quick) {
    return quick ? elements / 20 : elements;
  }

  abstract void fill(Pipe pipe, int count) throws IOException;

  /** Writes the data set to the server on this port. */
  public void fill(int port, int count) {
    try (Pipe pipe = new Pipe(port)) {
      fill(pipe, count);
      pipe.drain();
    } catch (IOException e) {
      throw new BenchException(description + " could not be written: " + e, e);
    }
  }

  /** Writes random strings of this length to the keys from {@code first} to before {@code end}. */
  public static void fillStrings(int port, int first, int end, int length) throws IOException {
    try (Pipe pipe = new Pipe(port)) {
      for (int i = first; i < end; i++) {
        pipe.send("SET", Load.key(i), text(pipe.random, length));
      }
      pipe.drain();
    }
  }

  private static String text(Random random, int length) {
    char[] text = new char[length];
    for (int i = 0; i < length; i++) {
      text[i] = (char) ('a' + random.nextInt(26));
    }
    return new String(text);
  }

  private static String integer(Random random, int bound) {
    return Integer.toString(random.nextInt(bound));
  }

  /** Command pipeline with a fixed-seed PRNG, so that all servers get the same data. */
  static final class Pipe implements AutoCloseable {
    private static final int DEPTH = 500;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final RespSocket connection;
    private final Random random = new Random(42);
    private int pending;

    Pipe(int port) throws IOException {
      connection = new RespSocket(port, TIMEOUT);
    }

    void send(String... command) throws IOException {
      connection.write(command);
      if (++pending == DEPTH) {
        drain();
      }
    }

    /** Sends one command whose arguments after the key are the function's results for 0 to 99. */
    void sendHundred(String command, String key, IntFunction<List<String>> args)
        throws IOException {
      send(
          Stream.concat(
                  Stream.of(command, key),
                  IntStream.range(0, 100).mapToObj(args).flatMap(List::stream))
              .toArray(String[]::new));
    }

    void drain() throws IOException {
      connection.flush();
      for (; pending > 0; pending--) {
        String reply = connection.read();
        if (reply.startsWith("-")) {
          throw new IOException("error reply from the server: " + reply);
        }
      }
    }

    @Override
    public void close() throws IOException {
      connection.close();
    }
  }
}
