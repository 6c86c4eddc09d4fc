package io.flotilla.node.archive.recovery;

import io.flotilla.proto.recovery.ArchiveListing.Gap;
import io.flotilla.proto.recovery.ArchiveListing.Window;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** The times that an archive can and cannot recover. */
record Coverage(List<Window> windows, List<Gap> gaps) {
  static Coverage of(Catalog catalog) {
    Coverage coverage = new Coverage(new ArrayList<>(), new ArrayList<>());
    List<Timeline> timelines =
        catalog.timelines().stream()
            .sorted(Comparator.comparingLong(Timeline::timeMillis))
            .toList();
    for (int i = 0; i < timelines.size(); i++) {
      Timeline timeline = timelines.get(i);
      coverage.addWindow(timeline.timeMillis(), timeline.endMillis());
      if (timeline.timeMillis() == catalog.timelines().getLast().timeMillis()) {
        coverage.addFinalGap(timeline, catalog);
      } else if (i + 1 < timelines.size()) {
        coverage.addGapBefore(timelines.get(i + 1).timeMillis(), timeline, catalog.history());
      }
    }
    return coverage;
  }

  private void addWindow(long fromMillis, long toMillis) {
    Window.Builder window = Window.newBuilder().setFromMillis(fromMillis).setToMillis(toMillis);
    if (!windows.isEmpty() && windows.getLast().getToMillis() >= fromMillis) {
      Window previous = windows.removeLast();
      window
          .setFromMillis(previous.getFromMillis())
          .setToMillis(Math.max(toMillis, previous.getToMillis()));
    }
    windows.add(window.build());
  }

  /** Logs that have merely not caught up with a new base are no gap. */
  private void addGapBefore(long nextBaseMillis, Timeline timeline, ShardHistory history) {
    Optional<ShardLog> cause =
        timeline.open().stream()
            .filter(log -> log.endMillis() < nextBaseMillis)
            .filter(log -> log.afterHole() != null || history.isRemoved(log.groupId()))
            .findFirst()
            .or(() -> timeline.laggard(nextBaseMillis));
    cause.ifPresent(log -> addGap(nextBaseMillis, log));
  }

  private void addFinalGap(Timeline timeline, Catalog catalog) {
    long lastMillis =
        catalog.segments().stream().mapToLong(each -> each.key().timeMillis()).max().orElse(0);
    timeline
        .firstHole()
        .or(() -> timeline.laggard(lastMillis))
        .ifPresent(log -> addGap(lastMillis, log));
  }

  private void addGap(long toMillis, ShardLog cause) {
    long fromMillis = windows.getLast().getToMillis();
    gaps.add(
        Gap.newBuilder()
            .setFromMillis(fromMillis)
            .setToMillis(Math.max(fromMillis, toMillis))
            .setCause(cause.describeEnd())
            .build());
  }

  /** Explains why a time is not recoverable, and names the windows before and after it. */
  String describeAround(long millis, Reporter reporter) {
    StringBuilder text = new StringBuilder();
    gaps.stream()
        .filter(gap -> gap.getFromMillis() < millis && millis <= gap.getToMillis())
        .forEach(gap -> text.append(", because ").append(gap.getCause()));
    int after = (int) windows.stream().filter(each -> each.getFromMillis() <= millis).count();
    List<String> nearest =
        windows.subList(Math.max(0, after - 1), Math.min(windows.size(), after + 1)).stream()
            .map(each ->
                reporter.time(each.getFromMillis()) + " to " + reporter.time(each.getToMillis()))
            .toList();
    return text + ". The nearest recoverable times are " + String.join(", and ", nearest);
  }
}
