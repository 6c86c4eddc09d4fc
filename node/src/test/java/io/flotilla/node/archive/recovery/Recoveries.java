package io.flotilla.node.archive.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.recovery.ArchiveListing;
import io.flotilla.proto.recovery.ArchiveVerification;
import io.flotilla.proto.recovery.RecoveryEvent;
import io.flotilla.proto.recovery.RecoveryFailure;
import io.flotilla.proto.recovery.RecoveryRequest;
import io.flotilla.proto.recovery.RecoveryTarget;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.RdbFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Sends requests about one archive, as the CLI does, and reads the exported files. */
final class Recoveries {
  static final RecoveryTarget LATEST = RecoveryTarget.getDefaultInstance();
  static final RecoveryTarget END = RecoveryTarget.newBuilder().setEnd(true).build();
  static final RecoveryTarget LAST_FLUSH = beforeFlush(0);

  final RecoveryRequest.Builder request = RecoveryRequest.newBuilder().setZone("UTC");

  /** Those of the last request. */
  final List<String> notices = new ArrayList<>();

  /** The AUX fields and libraries of the last export. */
  final Map<String, String> fields = new TreeMap<>();

  Path file;

  Recoveries(Path archive, Path temporary) throws IOException {
    request.setUrl(archive.toString());
    request.setWorkDirectory(Files.createDirectory(temporary.resolve("work")).toString());
    this.file = temporary.resolve("export.rdb");
  }

  static RecoveryTarget at(double seconds) {
    return RecoveryTarget.newBuilder().setAtMillis(ArchivedCluster.time(seconds)).build();
  }

  static RecoveryTarget beforeFlush(int number) {
    return RecoveryTarget.newBuilder().setBeforeFlush(number).build();
  }

  private RecoveryEvent run() {
    List<RecoveryEvent> events = new ArrayList<>();
    RecoveryTasks.run(request.build(), "test", events::add);
    notices.clear();
    events.stream().filter(RecoveryEvent::hasNotice).forEach(each -> notices.add(each.getNotice()));
    assertThat(Path.of(request.getWorkDirectory())).isEmptyDirectory();
    return events.getLast();
  }

  private RecoveryEvent succeed() {
    RecoveryEvent outcome = run();
    assertThat(outcome.getFailure().getMessage()).isEmpty();
    return outcome;
  }

  ArchiveListing list() {
    request.setList(true);
    return succeed().getListing();
  }

  ArchiveVerification verify() {
    request.setVerify(true);
    return succeed().getVerification();
  }

  RecoveryFailure failure(RecoveryTarget target) {
    request.getExportBuilder().setFile(file.toString()).setTarget(target);
    RecoveryEvent outcome = run();
    assertThat(outcome.getEventCase()).isEqualTo(RecoveryEvent.EventCase.FAILURE);
    return outcome.getFailure();
  }

  /** Returns the exported keys. Those of other databases than 0 have its number as a prefix. */
  Map<String, String> export(RecoveryTarget target) throws IOException {
    request.getExportBuilder().setFile(file.toString()).setTarget(target);
    long reported = succeed().getExport().getBackup().getKeys();
    Content content = new Content();
    fields.clear();
    try (InputStream in = Files.newInputStream(file)) {
      new RdbFile(in, RdbFile.Position.START, ArchivedShard.HASH, EncodingLimits.DEFAULT)
          .withModules(ModuleTypes.ALL)
          .read(content);
    }
    assertThat(content.keys).hasSize((int) reported);
    return content.keys;
  }

  private final class Content implements RdbFile.Listener {
    final Map<String, String> keys = new TreeMap<>();

    @Override
    public void aux(String name, byte[] value) {
      fields.put(name, Ascii.text(value));
    }

    @Override
    public void sizes(long all, long expiring) {}

    @Override
    public void key(long database, byte[] key, Value value, long expiresAtMillis) {
      String name = (database == 0 ? "" : database + ":") + Ascii.text(key);
      String expiry =
          expiresAtMillis == Expirable.NEVER
              ? ""
              : " until " + (expiresAtMillis - ArchivedCluster.START) / 1000;
      assertThat(keys.put(name, describe(value) + expiry)).isNull();
    }

    private static String describe(Value value) {
      if (value instanceof SetValue set) {
        Set<String> members = new TreeSet<>();
        set.forEach(member -> members.add(Ascii.text(member)));
        return members.toString();
      }
      if (value instanceof StringValue string) {
        return Ascii.text(string.bytes());
      }
      byte[] dump = DumpPayload.of(value);
      return Ascii.text(dump).replaceAll("[^ -~]", ".");
    }

    @Override
    public void functions(byte[] library) {
      fields.put("library", Ascii.text(library));
    }

    @Override
    public void skipped(long database, byte[] key, String reason) {
      throw new AssertionError(reason);
    }

    @Override
    public void skippedOfModule(String module) {
      throw new AssertionError(module);
    }
  }
}
