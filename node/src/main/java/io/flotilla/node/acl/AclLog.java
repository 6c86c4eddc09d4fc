package io.flotilla.node.acl;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.RecentEntries;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** Recent ACL denials on this node, for ACL LOG, and the denial counters for INFO. Thread-safe. */
final class AclLog {
  /** An identical denial within this interval increments the existing entry, as in Redis. */
  private static final long GROUPING_MILLIS = 60_000;

  /** Number of most recent entries searched for an identical denial. */
  private static final int GROUPING_DEPTH = 10;

  /** Maximum length of a logged key or name, since untrusted clients choose them. */
  private static final int MAX_CHARS = 1024;

  private record Kind(String reason, String context, String object, String user) {}

  private record DenialEntry(
      Kind kind, long id, long count, long firstMillis, long lastMillis, String client) {
    DenialEntry withId(long value) {
      return new DenialEntry(kind, value, count, firstMillis, lastMillis, client);
    }

    DenialEntry plus(DenialEntry newer) {
      DenialEntry last = newer.lastMillis >= lastMillis ? newer : this;
      return new DenialEntry(
          kind, id, count + newer.count, firstMillis, last.lastMillis, last.client);
    }
  }

  private final RecentEntries<DenialEntry> entries;
  private final Map<Denial.Reason, Long> counts = new EnumMap<>(Denial.Reason.class);
  private long nextId;

  AclLog(MemoryPool pool) {
    entries =
        new RecentEntries<>(
            pool,
            entry ->
                (long) entry.client.length()
                    + entry.kind.object.length()
                    + entry.kind.user.length());
  }

  synchronized void add(
      Denial denial, String context, String client, long nowMillis, int maxEntries) {
    counts.merge(denial.reason(), 1L, Long::sum);
    Kind kind =
        new Kind(
            denial.reason().name().toLowerCase(Locale.ROOT),
            context,
            truncate(denial.object()),
            truncate(denial.user()));
    DenialEntry before =
        entries.stream()
            .limit(GROUPING_DEPTH)
            .filter(each ->
                each.kind().equals(kind) && nowMillis - each.lastMillis() <= GROUPING_MILLIS)
            .findFirst()
            .orElse(null);
    if (before == null) {
      entries.add(new DenialEntry(kind, nextId++, 1, nowMillis, nowMillis, client), maxEntries);
    } else {
      entries.remove(before);
      entries.add(
          new DenialEntry(
              kind, before.id(), before.count() + 1, before.firstMillis(), nowMillis, client),
          maxEntries);
    }
  }

  private static String truncate(String text) {
    return text.substring(0, Math.min(text.length(), MAX_CHARS));
  }

  synchronized long count(Denial.Reason reason) {
    return counts.getOrDefault(reason, 0L);
  }

  synchronized void reset() {
    entries.clear();
  }

  /** Encodes the number of entries ever created, followed by the most recent entries. */
  synchronized List<byte[]> latest(long count) {
    return Stream.concat(
            Stream.of(PeerQueries.element(nextId)),
            entries.stream().limit(count).map(AclLog::encode))
        .toList();
  }

  /**
   * Builds ACL LOG's reply from what {@link #latest} returned on one or more nodes. Identical
   * denials on different nodes become one entry.
   */
  static Reply merged(List<List<byte[]>> answers, long count, long nowMillis) {
    List<DenialEntry> all =
        answers.stream().flatMap(answer -> answer.stream().skip(1)).map(AclLog::decode).toList();
    List<DenialEntry> shown = answers.size() == 1 ? all : grouped(all, PeerQueries.sum(answers, 0));
    return Reply.array(shown.stream().limit(count).map(each -> reply(each, nowMillis)).toList());
  }

  /** An entry's ID becomes the number of entries that all nodes created before it. */
  private static List<DenialEntry> grouped(List<DenialEntry> all, long created) {
    List<DenialEntry> oldestFirst = new ArrayList<>(all);
    oldestFirst.sort(
        Comparator.comparingLong(DenialEntry::firstMillis).thenComparingLong(DenialEntry::id));
    List<DenialEntry> groups = new ArrayList<>();
    Map<Kind, Integer> lastOfKind = new HashMap<>();
    long id = created - all.size();
    for (DenialEntry each : oldestFirst) {
      Integer index = lastOfKind.get(each.kind());
      if (index != null && each.firstMillis() - groups.get(index).lastMillis() <= GROUPING_MILLIS) {
        groups.set(index, groups.get(index).plus(each));
      } else {
        lastOfKind.put(each.kind(), groups.size());
        groups.add(each.withId(id));
      }
      id++;
    }
    groups.sort(Comparator.comparingLong(DenialEntry::lastMillis));
    return groups.reversed();
  }

  private static byte[] encode(DenialEntry entry) {
    Kind kind = entry.kind();
    ByteSink sink = new ByteSink(512);
    Stream.of(kind.reason(), kind.context(), kind.object(), kind.user())
        .forEach(text -> sink.block(Ascii.bytes(text)));
    sink.signed(entry.id()).signed(entry.count()).signed(entry.firstMillis());
    return sink.signed(entry.lastMillis()).block(Ascii.bytes(entry.client())).toByteArray();
  }

  private static DenialEntry decode(byte[] element) {
    ByteSource in = new ByteSource(element);
    Kind kind = new Kind(text(in), text(in), text(in), text(in));
    return new DenialEntry(kind, in.signed(), in.signed(), in.signed(), in.signed(), text(in));
  }

  private static String text(ByteSource source) {
    return Ascii.text(source.block());
  }

  private static Reply reply(DenialEntry entry, long nowMillis) {
    Kind kind = entry.kind();
    return new Reply.Map(
        List.of(
            Reply.bulk("count"), Reply.integer(entry.count()),
            Reply.bulk("reason"), Reply.bulk(kind.reason()),
            Reply.bulk("context"), Reply.bulk(kind.context()),
            Reply.bulk("object"), Reply.bulk(kind.object()),
            Reply.bulk("username"), Reply.bulk(kind.user()),
            Reply.bulk("age-seconds"),
                new Reply.Double(Math.max(0, nowMillis - entry.lastMillis()) / 1000.0),
            Reply.bulk("client-info"), Reply.bulk(entry.client()),
            Reply.bulk("entry-id"), Reply.integer(entry.id()),
            Reply.bulk("timestamp-created"), Reply.integer(entry.firstMillis()),
            Reply.bulk("timestamp-last-updated"), Reply.integer(entry.lastMillis())));
  }
}
