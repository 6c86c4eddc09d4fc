package io.flotilla.node.acl;

import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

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
      Kind kind, long id, long count, long firstMillis, long lastMillis, String client) {}

  /** Newest first. */
  private final Deque<DenialEntry> entries = new ArrayDeque<>();

  private final Map<Denial.Reason, Long> counts = new EnumMap<>(Denial.Reason.class);
  private long nextId;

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
      entries.addFirst(new DenialEntry(kind, nextId++, 1, nowMillis, nowMillis, client));
    } else {
      entries.remove(before);
      entries.addFirst(
          new DenialEntry(
              kind, before.id(), before.count() + 1, before.firstMillis(), nowMillis, client));
    }
    while (entries.size() > maxEntries) {
      entries.removeLast();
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

  synchronized Reply latest(long count, long nowMillis) {
    return Reply.array(entries.stream().limit(count).map(each -> reply(each, nowMillis)).toList());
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
            Reply.bulk("age-seconds"), new Reply.Double((nowMillis - entry.lastMillis()) / 1000.0),
            Reply.bulk("client-info"), Reply.bulk(entry.client()),
            Reply.bulk("entry-id"), Reply.integer(entry.id()),
            Reply.bulk("timestamp-created"), Reply.integer(entry.firstMillis()),
            Reply.bulk("timestamp-last-updated"), Reply.integer(entry.lastMillis())));
  }
}
