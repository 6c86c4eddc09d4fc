package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.KeySizes;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The key counts of a shard at one position in a transaction or script, and their form in INFO.
 * Replicas insert these lines into a script's INFO, so changing them requires a feature level.
 *
 * @param slot identifies the shard by a slot that it serves; -1 if there is none
 * @param databases without mean expiration times, which each replica samples differently
 */
public record KeyCounts(int slot, List<DatabaseSize> databases) {
  private static final String KEYSPACE_HEADER = "# Keyspace\r\n";

  private static final String KEYSIZES_HEADER = "# Keysizes\r\n";

  /** Returns the reply to INFO in the entry of a transaction. */
  static Reply reply(int slot, Databases databases) {
    return Reply.array(Reply.integer(slot), encode(count(databases)));
  }

  /** Parses that reply. */
  public static KeyCounts of(Reply.Array reply) {
    return new KeyCounts(
        (int) ((Reply.Int) reply.elements().getFirst()).value(),
        decode(reply.elements().getLast()));
  }

  /** Returns the counts with the mean expiration times from another report of the same shard. */
  public List<DatabaseSize> withMeansOf(List<DatabaseSize> sampled) {
    long[] means = new long[Databases.COUNT];
    sampled.forEach(each -> means[each.database()] = each.meanExpiresAtMillis());
    return databases.stream()
        .map(each ->
            new DatabaseSize(
                each.database(),
                each.keys(),
                each.keysWithTtl(),
                means[each.database()],
                each.sizes()))
        .toList();
  }

  /** Returns a node's reply to INFO in a script. The two sections of its text must be empty. */
  public static Reply template(
      Reply text, List<DatabaseSize> ownShard, List<DatabaseSize> otherShards) {
    return Reply.array(text, encode(ownShard), encode(otherShards));
  }

  /** Fills in a {@link #template} with the current counts. Returns any other reply unchanged. */
  static Reply fill(Reply reply, ReadContext context) {
    if (!(reply instanceof Reply.Array template
        && template.elements().getFirst() instanceof Reply.Verbatim text)) {
      return reply;
    }
    List<DatabaseSize> all = decode(template.elements().get(2));
    all.addAll(
        new KeyCounts(-1, count(context.databases()))
            .withMeansOf(decode(template.elements().get(1))));
    String filled =
        Ascii.text(text.bytes())
            .replace(KEYSPACE_HEADER, KEYSPACE_HEADER + keyspaceLines(all, context.nowMillis()))
            .replace(KEYSIZES_HEADER, KEYSIZES_HEADER + keySizeLines(all));
    return new Reply.Verbatim(text.format(), Ascii.bytes(filled));
  }

  /** Returns INFO's keyspace section: one line for each database that has keys. */
  public static String keyspaceLines(List<DatabaseSize> ofShards, long nowMillis) {
    StringBuilder out = new StringBuilder();
    byDatabase(ofShards)
        .forEach((database, parts) ->
            out.append("db")
                .append(database)
                .append(':')
                .append(line(parts, nowMillis))
                .append("\r\n"));
    return out.toString();
  }

  /** Returns INFO's keysizes section. */
  public static String keySizeLines(List<DatabaseSize> ofShards) {
    StringBuilder out = new StringBuilder();
    byDatabase(ofShards)
        .forEach((database, parts) -> {
          KeySizes sizes = sizesOf(parts);
          out.append(sizes == null ? "" : sizes.lines(database));
        });
    return out.toString();
  }

  private static Map<Integer, List<DatabaseSize>> byDatabase(List<DatabaseSize> ofShards) {
    Map<Integer, List<DatabaseSize>> parts = new TreeMap<>();
    ofShards.forEach(
        each -> parts.computeIfAbsent(each.database(), database -> new ArrayList<>()).add(each));
    return parts;
  }

  /** Returns null if a part lacks them, because a partial sum would be wrong. */
  private static @Nullable KeySizes sizesOf(List<DatabaseSize> parts) {
    KeySizes sum = KeySizes.NONE;
    for (DatabaseSize part : parts) {
      if (part.sizes() == null) {
        return null;
      }
      sum = sum.plus(part.sizes());
    }
    return sum;
  }

  private static String line(List<DatabaseSize> parts, long nowMillis) {
    long keys = parts.stream().mapToLong(DatabaseSize::keys).sum();
    long expires = parts.stream().mapToLong(DatabaseSize::keysWithTtl).sum();
    long meanTtlMillis = 0;
    for (DatabaseSize part : parts) {
      double weight = part.keysWithTtl() / (double) Math.max(1, expires);
      meanTtlMillis += (long) (weight * Math.max(0, part.meanExpiresAtMillis() - nowMillis));
    }
    KeySizes sizes = sizesOf(parts);
    String subexpiry = sizes == null ? "" : ",subexpiry=" + sizes.withFieldTtls();
    return "keys=" + keys + ",expires=" + expires + ",avg_ttl=" + meanTtlMillis + subexpiry;
  }

  private static List<DatabaseSize> count(Databases databases) {
    return databases.all().stream()
        .filter(each -> each.size() > 0)
        .map(each ->
            new DatabaseSize(each.database(), each.size(), each.sizeWithTtl(), 0, each.sizes()))
        .toList();
  }

  private static Reply encode(List<DatabaseSize> databases) {
    ByteSink sink = new ByteSink(256);
    for (DatabaseSize each : databases) {
      sink.u8(each.database())
          .signed(each.keys())
          .signed(each.keysWithTtl())
          .signed(each.meanExpiresAtMillis());
      Objects.requireNonNull(each.sizes()).write(sink);
    }
    return Reply.bulk(sink.toByteArray());
  }

  private static List<DatabaseSize> decode(Reply encoded) {
    ByteSource in = new ByteSource(((Reply.Bulk) encoded).bytes());
    List<DatabaseSize> databases = new ArrayList<>();
    while (in.remaining() > 0) {
      databases.add(
          new DatabaseSize(in.u8(), in.signed(), in.signed(), in.signed(), KeySizes.read(in)));
    }
    return databases;
  }
}
