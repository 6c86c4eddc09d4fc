package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.RespConnection;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Sends the same random commands on several databases to a shard and to a standalone Redis, and
 * compares the replies and the keyspace events.
 */
@Tag("slow")
final class DatabasesAgainstRedisTest {
  private static final int STEPS = 4000;

  /** Lowercase letters stand for random values: k a key, d a database, n a digit, p a pattern. */
  private static final List<String> TEMPLATES =
      List.of(
          "SET k n",
          "SET k n EX 100000",
          "MSET k n k n k n",
          "MSET w1 n w2 n w3 n w4 x",
          "HSET k f n",
          "RPUSH ids n n n",
          "SADD ids n n",
          "DEL k ids",
          "GET k",
          "TYPE k",
          "PERSIST k",
          "RENAME k k",
          "DBSIZE",
          "MOVE k d",
          "MOVE ids d",
          "COPY k k DB d",
          "COPY k k DB d REPLACE",
          "COPY k k DB d DB d",
          "SWAPDB d d",
          "SORT ids BY p GET # GET p",
          "SORT ids BY p DESC LIMIT 1 3",
          "SORT_RO ids GET p GET p ALPHA",
          "SORT ids BY p GET p STORE out",
          "SORT ids BY p ALPHA STORE out GET p",
          "LRANGE out 0 -1",
          "EVAL return(redis.pcall('SELECT',ARGV[1]).err)or(redis.call('DBSIZE')) 0 d");

  private static final Map<String, List<String>> VALUES =
      Map.of(
          "k", List.of("w1", "w2", "w3", "w4"),
          "d", List.of("0", "0", "1", "1", "1", "15", "15", "15", "16", "-1", "x", "4294967296"),
          "n", List.of("1", "2", "3", "4", "5"),
          "p", List.of("w*", "w*", "w*->f", "w*->", "none*", "#"));

  private final long seed = TestSeed.get();
  private final Random random = new Random(seed);
  private final PlainShard shard = new PlainShard();
  private int database;

  @Test
  void repliesAndEventsMatch() {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    try (RealRedis redis = RealRedis.startStandalone();
        RespConnection client = redis.connect();
        RespConnection subscriber = redis.connect()) {
      subscriber.call("PSUBSCRIBE", "*");
      for (int step = 0; step < STEPS; step++) {
        boolean transaction = random.nextInt(5) == 0;
        List<String> lines =
            transaction ? List.of(line(), fill("SELECT d"), line()) : List.of(line());
        String context =
            "seed " + seed + ", step " + step + ", database " + database + ": " + lines;
        Reply ours =
            transaction
                ? shard.transaction(database, List.of(), lines)
                : shard.batch(shard.forwarded(database, lines.getFirst()))[0];
        Reply theirs =
            transaction ? exec(client, lines) : client.call(Notation.arguments(lines.getFirst()));
        assertThat(shown(Notation.resp2(ours))).as(context).isEqualTo(shown(theirs));
        assertThat(shard.events).as(context).isEqualTo(events(client, subscriber));
        shard.events.clear();
      }
    }
  }

  private String line() {
    if (random.nextInt(60) == 0) {
      return random.nextInt(4) == 0 ? "FLUSHALL" : "FLUSHDB";
    }
    String template = TEMPLATES.get(random.nextInt(TEMPLATES.size()));
    String line = fill(template);
    // Redis leaves the order of equal texts open, so the output must be the text itself.
    return template.contains("ALPHA STORE")
        ? line.replaceFirst("BY (\\S+)(.*) GET .*", "BY $1$2 GET $1")
        : line;
  }

  private String fill(String template) {
    return Arrays.stream(template.split(" ", -1))
        .map(token -> VALUES.getOrDefault(token, List.of(token)))
        .map(choices -> choices.get(random.nextInt(choices.size())))
        .collect(Collectors.joining(" "));
  }

  /** Runs a transaction whose second command is a SELECT, and follows that as a session does. */
  private Reply exec(RespConnection client, List<String> lines) {
    client.call("MULTI");
    lines.forEach(line -> client.call(Notation.arguments(line)));
    Reply.Array replies = (Reply.Array) client.call("EXEC");
    if (!(replies.elements().get(1) instanceof Reply.Error)) {
      database = Integer.parseInt(lines.get(1).substring("SELECT ".length()));
    }
    return replies;
  }

  /** Redis's versions word this error differently. */
  private static String shown(Reply reply) {
    return Notation.inline(reply)
        .replaceAll("value is out of range[a-z, ]*(-2147483648 and 2147483647)?", "out of range");
  }

  private static List<String> events(RespConnection client, RespConnection subscriber) {
    client.call("PUBLISH", "end", "");
    List<String> events = new ArrayList<>();
    while (true) {
      List<? extends Reply> message = ((Reply.Array) subscriber.receive()).elements();
      String channel = Ascii.text(((Reply.Bulk) message.get(2)).bytes());
      if (channel.equals("end")) {
        return events;
      }
      String key = Ascii.text(((Reply.Bulk) message.get(3)).bytes());
      events.add(channel.replaceFirst("__keyevent@(\\d+)__:", "$1 ") + " " + key);
    }
  }
}
