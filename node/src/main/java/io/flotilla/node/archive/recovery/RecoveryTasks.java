package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.StoreRetries;
import io.flotilla.proto.recovery.ArchiveExport;
import io.flotilla.proto.recovery.ArchiveListing;
import io.flotilla.proto.recovery.RecoveryEvent;
import io.flotilla.proto.recovery.RecoveryFailure;
import io.flotilla.proto.recovery.RecoveryFailure.Kind;
import io.flotilla.proto.recovery.RecoveryRequest;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.rdb.RdbVersion;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.function.Consumer;

/** Lists, verifies or exports an archive. */
public final class RecoveryTasks {
  /** A recovery cannot resume, so it waits this long for a store that throttles or is down. */
  private static final Duration MAX_OUTAGE = Duration.ofMinutes(15);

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
    try (ArchiveStore store =
        ArchiveStore.open(request.getUrl(), new StoreRetries(MAX_OUTAGE, reporter::warn))) {
      Histories histories = Histories.find(store, request, reporter);
      if (request.hasList()) {
        outcome.setListing(list(histories, reporter));
      } else {
        Catalog catalog = read(histories.only(), reporter);
        Recovery recovery =
            new Recovery(catalog, reporter, Path.of(request.getWorkDirectory()), version);
        switch (request.getTaskCase()) {
          case VERIFY ->
              outcome.setVerification(new Verifier(catalog, reporter, recovery).verify());
          case EXPORT -> outcome.setExport(export(recovery, request.getExport()));
          default -> throw new IllegalArgumentException("the request has no task");
        }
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
    if (!export.hasOldListpacks()) {
      return export(recovery, export, OptionalInt.empty());
    }
    if (export.getOldListpacks()) {
      ArchiveExport old = export(recovery, export, OptionalInt.of(FeatureLevel.ARCHIVE));
      // No server loads old listpacks from a file in which another value requires Redis 8.8.
      if (old.getBackup().getListpacks().isEmpty()
          || old.getBackup().getRdbVersion() < RdbVersion.REDIS_8_8.number) {
        return old;
      }
    }
    return export(recovery, export, OptionalInt.of(FeatureLevel.NEWER_PAYLOADS));
  }

  private static ArchiveExport export(
      Recovery recovery, RecoveryRequest.Export export, OptionalInt encodingLevel)
      throws IOException {
    try (OutputFile file = OutputFile.backup(Path.of(export.getFile()))) {
      return recovery.export(export.getTarget(), encodingLevel, file);
    }
  }

  private static Catalog read(ArchiveReader reader, Reporter reporter) throws RecoveryException {
    Catalog catalog = Catalog.read(reader);
    catalog.fork().ifPresent(fork -> reporter.warn(fork.describe(reporter)));
    return catalog;
  }

  private static ArchiveListing list(Histories histories, Reporter reporter)
      throws RecoveryException {
    ArchiveListing.Builder all = ArchiveListing.newBuilder();
    for (ArchiveReader reader : histories.all()) {
      ArchiveListing one = list(read(reader, reporter), reporter);
      all.addHistories(one)
          .setClusterId(one.getClusterId())
          .setBytes(all.getBytes() + one.getBytes());
    }
    return all.getHistoriesCount() == 1 ? all.getHistories(0) : all.build();
  }

  private static ArchiveListing list(Catalog catalog, Reporter reporter) throws RecoveryException {
    Coverage coverage = Coverage.of(catalog);
    ArchiveListing.Builder listing =
        ArchiveListing.newBuilder()
            .setClusterId(catalog.reader().keys().history().clusterId())
            .setHistory(catalog.reader().keys().history().id())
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
