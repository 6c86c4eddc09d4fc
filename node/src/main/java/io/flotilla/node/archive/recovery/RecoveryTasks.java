package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.proto.recovery.ArchiveExport;
import io.flotilla.proto.recovery.ArchiveListing;
import io.flotilla.proto.recovery.RecoveryEvent;
import io.flotilla.proto.recovery.RecoveryFailure;
import io.flotilla.proto.recovery.RecoveryFailure.Kind;
import io.flotilla.proto.recovery.RecoveryRequest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;

/** Lists, verifies or exports an archive. */
public final class RecoveryTasks {
  private RecoveryTasks() {}

  /**
   * Runs a request, whose URL must be valid.
   *
   * @param version the Flotilla version
   * @param events receives notices and progress, and finally the result or a failure
   */
  public static void run(RecoveryRequest request, String version, Consumer<RecoveryEvent> events) {
    Reporter reporter = new Reporter(events, ZoneId.of(request.getZone()));
    RecoveryEvent.Builder outcome = RecoveryEvent.newBuilder();
    try (ArchiveStore store = ArchiveStore.open(request.getUrl())) {
      Catalog catalog =
          Catalog.read(
              ArchiveReader.select(store, request.getUrl(), request.getCluster(), reporter));
      Recovery recovery =
          new Recovery(catalog, reporter, Path.of(request.getWorkDirectory()), version);
      switch (request.getTaskCase()) {
        case LIST -> outcome.setListing(list(catalog, reporter));
        case VERIFY -> outcome.setVerification(new Verifier(catalog, reporter, recovery).verify());
        case EXPORT -> outcome.setExport(export(recovery, request.getExport()));
        case TASK_NOT_SET -> throw new IllegalArgumentException("the request has no task");
      }
    } catch (IOException e) {
      outcome.setFailure(failure(e));
    } catch (UncheckedIOException e) {
      outcome.setFailure(failure(Objects.requireNonNull(e.getCause())));
    }
    events.accept(outcome.build());
  }

  private static RecoveryFailure failure(IOException e) {
    return (e instanceof RecoveryException known
            ? known
            : new RecoveryException(Kind.KIND_LOCAL, "file", "cannot read a temporary file: " + e))
        .toFailure();
  }

  private static ArchiveExport export(Recovery recovery, RecoveryRequest.Export export)
      throws IOException {
    try (OutputFile file = OutputFile.backup(Path.of(export.getFile()))) {
      return recovery.export(export.getTarget(), file);
    }
  }

  private static ArchiveListing list(Catalog catalog, Reporter reporter) throws RecoveryException {
    Coverage coverage = Coverage.of(catalog);
    ArchiveListing.Builder listing =
        ArchiveListing.newBuilder()
            .setClusterId(catalog.reader().keys().clusterId())
            .setBytes(catalog.bytes())
            .addAllBases(bases(catalog))
            .addAllWindows(coverage.windows())
            .addAllGaps(coverage.gaps());
    Flushes flushes = Flushes.read(catalog);
    flushes.damagedSegments().forEach(reporter::warn);
    catalog.damagedRecords().forEach(reporter::warn);
    for (ClusterFlush flush : flushes.all()) {
      listing
          .addFlushesBuilder()
          .setNumber(listing.getFlushesCount())
          .setTimeMillis(flush.timeMillis())
          .setCommand(flush.command())
          .addAllShards(flush.shardNumbers(catalog.history()))
          .setRecoverable(catalog.timelines().stream().anyMatch(flush::isRecoverableFrom));
    }
    return listing.build();
  }

  private static List<ArchiveListing.Base> bases(Catalog catalog) {
    List<ArchiveListing.Base> bases = new ArrayList<>();
    for (Timeline timeline : catalog.timelines()) {
      bases.add(
          ArchiveListing.Base.newBuilder()
              .setTimeMillis(timeline.timeMillis())
              .setShards(timeline.manifest().getShardsCount())
              .setBytes(timeline.partBytes().values().stream().mapToLong(Long::longValue).sum())
              .build());
    }
    catalog
        .unusableBases()
        .forEach((millis, problem) ->
            bases.add(
                ArchiveListing.Base.newBuilder()
                    .setTimeMillis(millis)
                    .setProblem(problem)
                    .build()));
    bases.sort(Comparator.comparingLong(ArchiveListing.Base::getTimeMillis));
    return bases;
  }
}
