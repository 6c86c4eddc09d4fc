package io.flotilla.node.acl;

import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** What this node has denied lately: ACL LOG, and the counts of INFO. Any thread. */
final class DenialLog {
  /** The same denial within this time counts up the entry that there is, as in Redis. */
  private static final long GROUPING_MILLIS = 60_000;

  /** Among so many of the newest entries. */
  private static final int GROUPING_DEPTH = 10;

  /** Of a key or a name: strangers choose them. */
  private static final int MOST_CHARS = 1024;

  private record Kind(String reason, String context, String object, String user) {}

  private record Noted(
      Kind kind, long id, long count, long firstMillis, long lastMillis, String client) {}

  /** The newest first. */
  private final Deque<Noted> noted = new ArrayDeque<>();

  private final Map<Denial.Reason, Long> counts = new EnumMap<>(Denial.Reason.class);
  private long nextId;

  synchronized void add(
      Denial denial, String context, String client, long nowMillis, int mostEntries) {
    counts.merge(denial.reason(), 1L, Long::sum);
    Kind kind =
        new Kind(
            denial.reason().name().toLowerCase(Locale.ROOT),
            context,
            brief(denial.object()),
            brief(denial.user()));
    Noted before =
        noted.stream()
            .limit(GROUPING_DEPTH)
            .filter(each ->
                each.kind().equals(kind) && nowMillis - each.lastMillis() <= GROUPING_MILLIS)
            .findFirst()
            .orElse(null);
    if (before == null) {
      noted.addFirst(new Noted(kind, nextId++, 1, nowMillis, nowMillis, client));
    } else {
      noted.remove(before);
      noted.addFirst(
          new Noted(
              kind, before.id(), before.count() + 1, before.firstMillis(), nowMillis, client));
    }
    while (noted.size() > mostEntries) {
      noted.removeLast();
    }
  }

  private static String brief(String text) {
    return text.substring(0, Math.min(text.length(), MOST_CHARS));
  }

  synchronized long count(Denial.Reason reason) {
    return counts.getOrDefault(reason, 0L);
  }

  synchronized void reset() {
    noted.clear();
  }

  synchronized Reply latest(long count, long nowMillis) {
    return Reply.array(noted.stream().limit(count).map(each -> reply(each, nowMillis)).toList());
  }

  private static Reply reply(Noted entry, long nowMillis) {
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
