package io.flotilla.statemachine.simulation;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.rdb.DumpPayload;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;

/**
 * Generates random log entries using every command in the table, so that new commands are
 * automatically covered by the property tests.
 *
 * <p>Arguments are generated from the command's syntax line: its option keywords, a few keys (so
 * that commands interact), small numbers, floats and unusual strings. Most commands are valid often
 * enough; the rest produce errors, which must be as deterministic as successes.
 */
final class RandomHistory {
  private static final NodeId NODE = new NodeId("aa".repeat(20));
  private static final String[] VALUES = {
    "0",
    "1",
    "2",
    "3",
    "-1",
    "-2",
    "5",
    "10",
    "100",
    "1.5",
    "-0.25",
    "3e2",
    "a",
    "b",
    "c",
    "hello",
    "",
    "\u0000\u00ff",
    "x".repeat(80),
    "9223372036854775807",
    "-9223372036854775808",
    "inf",
    "*",
    "[ab]*",
    "(1",
    "+",
    "-"
  };

  /**
   * Templates for stream commands that random generation would rarely produce: k is a key, g a
   * group, c a consumer, i an id, j an id for XADD, n a number.
   */
  private static final String[] STREAM_LINES = {
    "XADD k j f v",
    "XADD k j f v g w",
    "XADD k * f n",
    "XADD k MAXLEN ~ n j f v",
    "XADD k MAXLEN n j f v",
    "XDEL k i i",
    "XTRIM k MINID i",
    "XTRIM k MAXLEN ~ n LIMIT n",
    "XSETID k j ENTRIESADDED n",
    "XRANGE k i i COUNT n",
    "XREVRANGE k + i COUNT n",
    "XREAD COUNT n STREAMS k k i i",
    "XREAD BLOCK 5 STREAMS k $",
    "XGROUP CREATE k g i MKSTREAM",
    "XGROUP CREATE k g $ ENTRIESREAD n",
    "XGROUP SETID k g i",
    "XGROUP CREATECONSUMER k g c",
    "XGROUP DELCONSUMER k g c",
    "XGROUP DESTROY k g",
    "XREADGROUP GROUP g c COUNT n STREAMS k >",
    "XREADGROUP GROUP g c STREAMS k >",
    "XREADGROUP GROUP g c NOACK BLOCK 5 STREAMS k >",
    "XREADGROUP GROUP g c COUNT n STREAMS k i",
    "XACK k g i i i",
    "XCLAIM k g c n i i",
    "XCLAIM k g c 0 i FORCE JUSTID LASTID i",
    "XCLAIM k g c 0 i IDLE n RETRYCOUNT n",
    "XAUTOCLAIM k g c n i COUNT n",
    "XAUTOCLAIM k g c 0 - JUSTID",
    "XADD k ACKED MAXLEN n j f v",
    "XTRIM k MINID i DELREF",
    "XDELEX k DELREF IDS 2 i i",
    "XACKDEL k g ACKED IDS 2 i i",
    "XNACK k g SILENT IDS 3 i i i FORCE",
    "XREADGROUP GROUP g c COUNT n CLAIM n STREAMS k >",
    "XREADGROUP GROUP g c BLOCK 5 CLAIM 100 STREAMS k >",
    "XADD k IDMP c n * f v",
    "XADD k IDMPAUTO c * f n",
    "XIDMPRECORD k c n i",
    "XCFGSET k IDMP-DURATION 1 IDMP-MAXSIZE n",
    "XPENDING k g",
    "XPENDING k g IDLE n - + n c",
    "XINFO STREAM k FULL",
    "XINFO GROUPS k",
    "XINFO CONSUMERS k g"
  };

  private final Random random;
  private final List<Command> commands = new ArrayList<>();
  private long timestamp = 1_000_000;
  private long number;

  RandomHistory(CommandTable table, Random random) {
    this(table, random, Set.of());
  }

  /** Excludes the named commands, which would affect keys outside this history. */
  RandomHistory(CommandTable table, Random random, Set<String> excluded) {
    this.random = random;
    for (Command command : table.all()) {
      boolean runs =
          command.body() instanceof Command.Body.Write
              || command.body() instanceof Command.Body.Read;
      if (runs && !excluded.contains(command.fullName())) {
        commands.add(command);
      }
    }
  }

  /** The initial entries of a shard's log. */
  List<LogEntry> initialEntries() {
    return List.of(
        new LogEntry.Genesis(timestamp, new SipHash(3, 4)),
        new LogEntry.Own(timestamp, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))),
        new LogEntry.Raise(timestamp, FeatureLevel.NEWEST));
  }

  /** Entries that give most keys values of 100 KB and more, of every type. */
  List<LogEntry> largeKeys() {
    List<LogEntry> entries = new ArrayList<>();
    for (int key = 10; key < 12; key++) {
      largeStream(Ascii.bytes("{k}" + key), entries);
    }
    for (int key = 0; key < 10; key++) {
      List<byte[]> argv = new ArrayList<>();
      int type = key % 5;
      argv.add(Ascii.bytes(List.of("SET", "HSET", "RPUSH", "SADD", "ZADD").get(type)));
      argv.add(Ascii.bytes("{k}" + key));
      if (type == 0) {
        argv.add(Ascii.bytes("s".repeat(random.nextInt(400_000))));
      }
      for (int i = 2000 + random.nextInt(4000); type > 0 && i > 0; i--) {
        if (type == 4) {
          argv.add(Ascii.bytes("" + (random.nextInt(2000) - 1000) / 8.0));
        } else if (type == 1) {
          argv.add(Ascii.bytes("f" + i));
        }
        boolean giant = random.nextInt(2000) == 0;
        argv.add(Ascii.bytes((giant ? "g".repeat(random.nextInt(300_000)) : "element:") + i));
      }
      entries.add(single(argv));
      if (type == 0) {
        entries.add(
            single(List.of(Ascii.bytes("APPEND"), Ascii.bytes("{k}" + key), Ascii.bytes("x"))));
      }
    }
    return entries;
  }

  /** A stream of thousands of entries, most of them pending in a group. */
  private void largeStream(byte[] key, List<LogEntry> entries) {
    List<BatchItem> items = new ArrayList<>();
    for (int i = 1000 + random.nextInt(2000); i > 0; i--) {
      boolean giant = random.nextInt(1000) == 0;
      String value = (giant ? "g".repeat(random.nextInt(300_000)) : "element:") + i;
      items.add(tokens(key, "XADD", "k", "*", "field", value));
    }
    items.add(tokens(key, "XGROUP", "CREATE", "k", "g0", "0"));
    for (int i = 0; i < 4; i++) {
      items.add(
          tokens(
              key, "XREADGROUP", "GROUP", "g0", "c" + i % 3, "COUNT", "600", "STREAMS", "k", ">"));
    }
    LogEntry entry = new LogEntry.Batch(new BatchId(NODE, 1, number++), timestamp, items);
    entries.add(EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry))));
  }

  private static BatchItem tokens(byte[] key, String... tokens) {
    byte[][] argv = new byte[tokens.length][];
    for (int i = 0; i < tokens.length; i++) {
      argv[i] = tokens[i].equals("k") ? key : Ascii.bytes(tokens[i]);
    }
    return new BatchItem.Single(argv);
  }

  private LogEntry single(List<byte[]> argv) {
    LogEntry entry =
        new LogEntry.Batch(
            new BatchId(NODE, 1, number++),
            timestamp,
            List.of(new BatchItem.Single(argv.toArray(byte[][]::new))));
    return EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
  }

  /** The next entry, as a replica reads it from its log. */
  LogEntry next() {
    timestamp += random.nextInt(4) == 0 ? random.nextInt(60) : 0;
    LogEntry entry =
        switch (random.nextInt(30)) {
          case 0 -> new LogEntry.Advance(timestamp + random.nextInt(50));
          case 1 ->
              new LogEntry.Sweep(timestamp, List.of(databaseKey(), databaseKey(), databaseKey()));
          case 2 ->
              new LogEntry.Settle(
                  timestamp,
                  random.nextInt(200),
                  Map.of(
                      "hash-max-listpack-entries",
                      "" + random.nextInt(6),
                      "list-max-listpack-size",
                      "3",
                      "stream-node-max-entries",
                      "" + random.nextInt(5)));
          default -> batch();
        };
    return EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
  }

  private LogEntry.Batch batch() {
    List<BatchItem> items = new ArrayList<>();
    int size = 1 + random.nextInt(12);
    for (int i = 0; i < size; i++) {
      if (random.nextInt(10) == 0) {
        List<BatchItem.Watched> watched = new ArrayList<>();
        for (int w = random.nextInt(3); w > 0; w--) {
          watched.add(new BatchItem.Watched(key(), random.nextInt(300)));
        }
        List<byte[][]> queue = new ArrayList<>();
        for (int c = random.nextInt(5); c >= 0; c--) {
          queue.add(line());
        }
        items.add(new BatchItem.Transaction(watched, queue));
      } else {
        items.add(new BatchItem.Single(line()));
      }
    }
    return new LogEntry.Batch(new BatchId(NODE, 1, ++number), timestamp, items);
  }

  /** Returns a command with arguments that roughly match its syntax. */
  byte[][] line() {
    if (random.nextInt(5) == 0) {
      return streamLine();
    }
    Command command = commands.get(random.nextInt(commands.size()));
    String[] tokens = command.reference().replaceAll("[\\[\\]<>|.]", " ").trim().split(" +", -1);
    String[] name = command.fullName().split("\\|", -1);
    List<byte[]> argv = new ArrayList<>();
    for (String part : name) {
      argv.add(Ascii.bytes(part));
    }
    int minCount = Math.abs(command.arity());
    int count = command.arity() > 0 ? minCount : minCount + random.nextInt(5);
    List<String> options = new ArrayList<>();
    for (int i = name.length; i < tokens.length; i++) {
      if (tokens[i].equals(tokens[i].toUpperCase(java.util.Locale.ROOT))
          && tokens[i].matches("[A-Z]+")) {
        options.add(tokens[i]);
      }
    }
    for (int i = name.length; argv.size() < count; i++) {
      String token = i < tokens.length ? tokens[i] : "value";
      boolean isKey =
          (token.contains("key") && !token.equals("numkeys"))
              || token.equals("source")
              || token.equals("destination");
      if (isKey) {
        argv.add(key());
      } else if (token.equals("numkeys") || token.equals("numfields")) {
        argv.add(Ascii.bytes("" + (1 + random.nextInt(2))));
      } else if (token.equals("ttl")) {
        argv.add(Ascii.bytes(random.nextInt(3) == 0 ? "" + random.nextInt(200) : "0"));
      } else if (token.equals("serialized-value")) {
        argv.add(payload());
      } else if (token.equals("FIELDS")) {
        argv.add(Ascii.bytes(token));
      } else if (!options.isEmpty() && random.nextInt(3) == 0) {
        argv.add(Ascii.bytes(options.get(random.nextInt(options.size()))));
      } else if (token.contains("time") && random.nextInt(2) == 0) {
        argv.add(Ascii.bytes("" + (timestamp + random.nextInt(200) - 50)));
      } else {
        argv.add(Ascii.bytes(VALUES[random.nextInt(VALUES.length)]));
      }
    }
    return argv.toArray(byte[][]::new);
  }

  private byte[][] streamLine() {
    String[] tokens = STREAM_LINES[random.nextInt(STREAM_LINES.length)].split(" ", -1);
    byte[][] argv = new byte[tokens.length][];
    for (int i = 0; i < tokens.length; i++) {
      argv[i] =
          switch (i == 0 ? "" : tokens[i]) {
            case "k" -> Ascii.bytes("{k}" + random.nextInt(4));
            case "g" -> Ascii.bytes("g" + random.nextInt(2));
            case "c" -> Ascii.bytes("c" + random.nextInt(3));
            case "n" -> Ascii.bytes("" + random.nextInt(12));
            case "i" -> Ascii.bytes(random.nextInt(60) + "-" + random.nextInt(3));
            case "j" -> Ascii.bytes(random.nextInt(60) + (random.nextInt(4) == 0 ? "-*" : "-1"));
            default -> Ascii.bytes(tokens[i]);
          };
    }
    return argv;
  }

  /** Returns the DUMP payload of a small random value. */
  private byte[] payload() {
    SipHash hash = new SipHash(3, 4);
    byte[] element = Ascii.bytes(VALUES[random.nextInt(VALUES.length)]);
    Value value =
        switch (random.nextInt(4)) {
          case 0 -> StringValue.of(element);
          case 1 -> {
            ListValue list = ListValue.empty();
            list.restore(element);
            list.restore(element);
            yield list;
          }
          case 2 -> {
            HashValue fields = HashValue.empty(hash);
            fields.set(element, element, EncodingLimits.DEFAULT);
            fields.expireAt(element, timestamp + random.nextInt(200));
            yield fields;
          }
          default -> {
            SortedSetValue set = SortedSetValue.empty(hash, random.nextBoolean());
            set.put(element, random.nextInt(10), EncodingLimits.DEFAULT);
            yield set;
          }
        };
    return DumpPayload.of(value);
  }

  private DatabaseKey databaseKey() {
    return new DatabaseKey(key());
  }

  private byte[] key() {
    return Ascii.bytes("{k}" + random.nextInt(12));
  }
}
