package io.flotilla.statemachine.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.RespConnection;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Exchanges values of every size near an encoding boundary with a real server, as payloads and as
 * files, in both directions. FLOTILLA_REDIS_SERVER selects the server.
 */
@Tag("slow")
final class EncodingBoundariesTest {
  /** Where an element's header, its backward length, an RDB length or a list's node changes. */
  private static final int[] BYTE_BOUNDARIES = {
    7, 64, 128, 256, 4096, 8192, 1 << 14, 1 << 16, 1 << 21
  };

  /** Where an RDB length, a stream's node or the default encoding of a collection changes. */
  private static final int[] COUNT_BOUNDARIES = {64, 100, 128, 512};

  private static final String LONG_ELEMENT_BYTES = "3000000";

  /** The commands that add an element to the key "k", and that read all of it in a fixed order. */
  enum Kind {
    STRING("APPEND k %s", "GET k"),
    LIST("RPUSH k %s", "LRANGE k 0 -1"),
    SET("SADD k %s", "SORT k ALPHA"),
    HASH("HSET k %2$s %1$s", "HMGET k 1 2 3 63 64 65 127 128 129 511 512 513"),
    SORTED_SET("ZADD k %2$s %1$s", "ZREVRANGE k 0 -1"),
    STREAM("XADD k %2$s f %1$s", "XREVRANGE k + -");

    private final String add;
    private final String read;

    Kind(String add, String read) {
      this.add = add;
      this.read = read;
    }
  }

  @ParameterizedTest
  @EnumSource(Kind.class)
  void valuesSurviveBothDirections(Kind kind) throws IOException {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    try (RealRedis redis = RealRedis.startStandalone();
        RespConnection server = redis.connect()) {
      server.call("CONFIG", "SET", "hash-max-listpack-value", LONG_ELEMENT_BYTES);
      server.call("CONFIG", "SET", "zset-max-listpack-value", LONG_ELEMENT_BYTES);
      server.call("CONFIG", "SET", "set-max-listpack-value", LONG_ELEMENT_BYTES); // since 7.2
      server.call("CONFIG", "SET", "rdb-version-check", "relaxed"); // only in Valkey
      Exchange exchange = new Exchange(kind, server);
      for (int boundary : BYTE_BOUNDARIES) {
        for (int bytes = boundary - 7; bytes <= boundary + 1; bytes++) {
          exchange.run(bytes + " bytes", List.of("first", "x".repeat(bytes), "last"));
        }
      }
      for (int boundary : COUNT_BOUNDARIES) {
        for (int count = boundary - 1; count <= boundary + 1; count++) {
          exchange.run(
              count + " elements", IntStream.range(0, count).mapToObj(i -> "" + i).toList());
        }
      }
      for (int bits : new int[] {7, 12, 15, 23, 31, 63}) {
        for (int offset = -1; offset <= 1; offset++) {
          BigInteger number = BigInteger.TWO.pow(bits).add(BigInteger.valueOf(offset));
          exchange.run("" + number, List.of("" + number));
          exchange.run("-" + number, List.of("-" + number));
        }
      }
    }
  }

  private static final class Exchange {
    private final Kind kind;
    private final RespConnection server;
    private final Path file;
    private final boolean serverPads;
    private final BudgetedShard shard = BudgetedShard.atLevel(FeatureLevel.NEWEST);

    Exchange(Kind kind, RespConnection server) {
      this.kind = kind;
      this.server = server;
      Reply.Array setting = (Reply.Array) server.call("CONFIG", "GET", "dir");
      file = Path.of(Ascii.text(bytes(setting.elements().get(1))), "dump.rdb");
      server.call("CONFIG", "SET", "rdbcompression", "no");
      server.call("XADD", "k", "1", "f", "x".repeat(16_378));
      serverPads = Ascii.text(bytes(server.call("DUMP", "k"))).contains("x\0\377\377");
      server.call("CONFIG", "SET", "rdbcompression", "yes");
    }

    void run(String name, List<String> elements) throws IOException {
      server.call("DEL", "k");
      for (int i = 0; i < elements.size(); i++) {
        server.call(kind.add.formatted(elements.get(i), i + 1).split(" ", -1));
      }
      Reply expected = readServer();
      byte[] theirs = bytes(server.call("DUMP", "k"));
      assertThat(shard.run(EntryBudget.UNLIMITED, restore(theirs))).as(name).isEqualTo(Reply.OK);
      assertThat(sameText(shard.run(kind.read), expected)).as("their payload: %s", name).isTrue();

      Value value = readSavedFile();
      boolean needsPadding = serverPads && ListpackDialect.isAmbiguousStream(value);
      Reply restored = server.call(restore(bytes(shard.run("DUMP k"))));
      assertThat(restored instanceof Reply.Error)
          .as("%s: %s", name, restored)
          .isEqualTo(needsPadding);
      assertThat(sameText(readServer(), expected)).as("our payload: %s", name).isTrue();

      loadFile(
          value, needsPadding ? ListpackDialect.PADDED_STREAMS : ListpackDialect.UNPADDED_STREAMS);
      assertThat(sameText(readServer(), expected)).as("both files: %s", name).isTrue();
    }

    private Reply readServer() {
      return server.call(BudgetedShard.argv(kind.read));
    }

    private Value readSavedFile() throws IOException {
      server.call("SAVE");
      return SingleKeyFile.read(Files.readAllBytes(file));
    }

    private void loadFile(Value value, ListpackDialect dialect) throws IOException {
      Files.write(file, SingleKeyFile.write(value, dialect));
      assertThat(server.call("DEBUG", "RELOAD", "NOSAVE")).isEqualTo(Reply.OK);
    }
  }

  private static boolean sameText(Reply actual, Reply expected) {
    return strings(actual).toList().equals(strings(expected).toList());
  }

  private static Stream<String> strings(Reply reply) {
    return switch (reply) {
      case Reply.Array array -> array.elements().stream().flatMap(EncodingBoundariesTest::strings);
      case Reply.Bulk bulk -> Stream.of(Ascii.text(bulk.bytes()));
      case Reply.Nil nil -> Stream.of("(nil)");
      default -> throw new AssertionError("unexpected reply " + reply);
    };
  }

  private static byte[] bytes(Reply bulk) {
    return ((Reply.Bulk) bulk).bytes();
  }

  private static byte[][] restore(byte[] payload) {
    byte[][] argv = BudgetedShard.argv("RESTORE k 0 payload REPLACE");
    argv[3] = payload;
    return argv;
  }
}
