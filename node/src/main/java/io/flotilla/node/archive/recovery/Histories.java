package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveKeys.BaseKey;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.proto.recovery.RecoveryFailure.Kind;
import io.flotilla.proto.recovery.RecoveryRequest;
import io.flotilla.proto.text.HistoryName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The histories in a store that match the user's choice. None is preferred, because the newest may
 * be that of a restored cluster, or that of a copy for a test.
 */
final class Histories {
  private static final Pattern CLUSTER_ID = Pattern.compile("[0-9a-f-]{32,40}");

  private record Found(ArchiveReader reader, List<BaseKey> manifests) {
    HistoryName name() {
      return reader.keys().history();
    }

    long firstBaseMillis() {
      return manifests.isEmpty() ? Long.MAX_VALUE : manifests.getFirst().timeMillis();
    }
  }

  private final List<Found> matches;
  private final Reporter reporter;

  private Histories(List<Found> matches, Reporter reporter) {
    this.matches = matches;
    this.reporter = reporter;
  }

  /** Fails unless the matching histories belong to exactly one cluster. */
  static Histories find(ArchiveStore store, RecoveryRequest request, Reporter reporter)
      throws RecoveryException {
    List<Found> all = new ArrayList<>();
    for (String directory : ArchiveReader.directories(store)) {
      if (directory.matches("[\\w-]+")) {
        inspect(new ArchiveReader(store, directory)).ifPresent(all::add);
      }
    }
    if (all.stream().allMatch(each -> each.manifests().isEmpty())) {
      throw new RecoveryException(
          Kind.KIND_UNRECOVERABLE,
          "no-archive",
          "found no archive with a complete base at "
              + request.getUrl()
              + ". Use the URL that was given to `flotilla archive start`");
    }
    all.sort(Comparator.comparingLong(Found::firstBaseMillis));
    List<Found> matches =
        all.stream()
            .filter(each -> each.name().matches(request.getCluster(), request.getHistory()))
            .toList();
    if (matches.isEmpty() && !request.getHistory().isEmpty()) {
      throw chooseHistory("the archive holds no such history", all, reporter);
    }
    if (matches.stream().map(each -> each.name().clusterId()).distinct().count() != 1) {
      throw new RecoveryException(
          Kind.KIND_USAGE,
          "choose-cluster",
          (matches.isEmpty()
                  ? "the archive holds no cluster " + request.getCluster()
                  : "the archive holds several clusters")
              + ". Choose one with --cluster ID: "
              + describe(all, HistoryName::directory, reporter));
    }
    return new Histories(matches, reporter);
  }

  /** A later history counts even without a base, because it shows that another was discarded. */
  private static Optional<Found> inspect(ArchiveReader reader) throws RecoveryException {
    ArchiveKeys keys = reader.keys();
    try {
      List<BaseKey> manifests = reader.manifests(reader.list(keys.bases()));
      return manifests.isEmpty()
              && (keys.history().isFirst() || reader.list(keys.markers()).isEmpty())
          ? Optional.empty()
          : Optional.of(new Found(reader, manifests));
    } catch (RecoveryException e) {
      if (CLUSTER_ID.matcher(keys.history().clusterId()).matches()) {
        throw e;
      }
      return Optional.empty(); // A foreign name, such as that of a file, need not be listable.
    }
  }

  /** Oldest first. */
  List<ArchiveReader> all() {
    return matches.stream().map(Found::reader).toList();
  }

  ArchiveReader only() throws RecoveryException {
    if (matches.size() > 1) {
      throw chooseHistory(
          "the cluster was restored or copied, so the archive holds several histories",
          matches,
          reporter);
    }
    return matches.getFirst().reader();
  }

  private static RecoveryException chooseHistory(
      String problem, List<Found> histories, Reporter reporter) {
    return new RecoveryException(
        Kind.KIND_USAGE,
        "choose-history",
        problem
            + ". See `flotilla archive list`, and choose one with --history HISTORY or --cluster"
            + " CLUSTER-HISTORY: "
            + describe(histories, HistoryName::toString, reporter));
  }

  private static String describe(
      List<Found> histories, Function<HistoryName, String> names, Reporter reporter) {
    return histories.stream()
        .map(each ->
            names.apply(each.name())
                + (each.manifests().isEmpty()
                    ? " (no base)"
                    : " (last base "
                        + reporter.time(each.manifests().getLast().timeMillis())
                        + ")"))
        .collect(Collectors.joining(", "));
  }
}
