package io.flotilla.node.backup;

import com.google.protobuf.ByteString;
import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupPhase;
import io.flotilla.proto.admin.BackupProgress;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.admin.BackupShard;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Setting;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.User;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.rdb.RdbFileWriter;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One backup: a {@link ClusterCut}, and the file that is made of it.
 *
 * <pre>
 *   "REDIS" version
 *   redis-ver, redis-bits, ctime                             what Redis itself says of a file
 *   {@value #FORMAT}, flotilla-ver, flotilla-cluster, flotilla-cut-millis
 *   {@value #SETTING}NAME, {@value #USER}NAME                 what the whole cluster shares
 *   libraries of functions                                   as Redis writes them
 *   keys of shard 0, of shard 1, …
 *   flotilla-shard:N                                         index, keys
 *   255 crc64
 * </pre>
 *
 * <p>All of ours stands in fields about the file, which whoever does not know them skips. Until the
 * first byte is handed on, whatever goes wrong is tried again with another cut; from then on it
 * ends the backup, and the file has no end that a reader would accept.
 */
public final class ClusterBackup {
  private static final Logger log = LoggerFactory.getLogger(ClusterBackup.class);

  /** Names the field that tells a file of ours, and the form of what stands in it. */
  public static final String FORMAT = "flotilla-backup";

  /** Begins the name of a field with a cluster's setting. */
  public static final String SETTING = "flotilla-setting:";

  /** Begins the name of a field with a user's rules. */
  public static final String USER = "flotilla-user:";

  /** Names the field with the moment of the cut. */
  public static final String CUT_MILLIS = "flotilla-cut-millis";

  /** Attempts at a cut: with their pauses half a minute, which is several elections. */
  private static final int ATTEMPTS = 10;

  private static final Duration FIRST_PAUSE = Duration.ofMillis(250);
  private static final Duration LONGEST_PAUSE = Duration.ofSeconds(5);

  /** Between two words of how far it is. */
  private static final Duration TELL = Duration.ofMillis(500);

  private final BackupRequest request;
  private final Supplier<MetadataState> state;
  private final Function<Shard, @Nullable String> leaders;
  private final CutNodes nodes;
  private final ExecutorService executor;
  private final String version;
  private final LongSupplier wallMillis;
  private final Consumer<BackupPart> output;
  private final SecureRandom dice = new SecureRandom();
  private String again = "";

  /**
   * A backup.
   *
   * @param state the metadata as this node has applied them
   * @param leaders who leads a shard as far as is known, by id
   * @param executor virtual threads
   * @param version of this program
   * @param output takes the file and how it gets on; what it throws ends the backup
   */
  public ClusterBackup(
      BackupRequest request,
      Supplier<MetadataState> state,
      Function<Shard, @Nullable String> leaders,
      CutNodes nodes,
      ExecutorService executor,
      String version,
      LongSupplier wallMillis,
      Consumer<BackupPart> output) {
    this.request = request;
    this.state = state;
    this.leaders = leaders;
    this.nodes = nodes;
    this.executor = executor;
    this.version = version;
    this.wallMillis = wallMillis;
    this.output = output;
  }

  /** Makes it; returns when the report has been handed on. */
  public void run() throws BackupException {
    ClusterCut cut = cut();
    try {
      write(cut);
    } finally {
      cut.drop();
    }
  }

  // ---------------------------------------------------------------- the cut

  private ClusterCut cut() throws BackupException {
    Duration pause = FIRST_PAUSE;
    for (int attempt = 0; ; attempt++) {
      ClusterCut cut = null;
      boolean whole = false;
      try {
        tell(BackupPhase.BACKUP_PHASE_CUT, null, 0);
        cut =
            new ClusterCut(
                state.get(),
                leaders,
                dice.nextLong(1, Long.MAX_VALUE),
                attempt,
                request.getSlotsList(),
                nodes,
                executor);
        cut.make(wallMillis);
        count(cut);
        whole = true;
        return cut;
      } catch (IOException e) {
        again = String.valueOf(e.getMessage());
        log.info("backup: the cut is tried again: {}", again);
        if (attempt == ATTEMPTS - 1 || Thread.currentThread().isInterrupted()) {
          throw new BackupException(false, "no cut of all shards could be made: " + again, e);
        }
      } finally {
        if (cut != null && !whole) {
          cut.drop();
        }
      }
      rest(pause);
      pause =
          pause.multipliedBy(2).compareTo(LONGEST_PAUSE) < 0
              ? pause.multipliedBy(2)
              : LONGEST_PAUSE;
    }
  }

  private static void rest(Duration pause) throws BackupException {
    try {
      Thread.sleep(pause);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new BackupException(false, "the node stops", e);
    }
  }

  private void count(ClusterCut cut) throws IOException {
    Future<?> counting =
        executor.submit(() -> {
          cut.count();
          return null;
        });
    try {
      while (true) {
        try {
          Object unused = counting.get(TELL.toMillis(), TimeUnit.MILLISECONDS);
          return;
        } catch (TimeoutException e) {
          cut.maybeRemind(wallMillis.getAsLong());
          long read = cut.parts().stream().mapToLong(p -> p.count.getReadBytes()).sum();
          boolean kept = cut.parts().stream().allMatch(p -> p.count.getOfBytes() > 0);
          tell(
              kept ? BackupPhase.BACKUP_PHASE_COUNT : BackupPhase.BACKUP_PHASE_CUT,
              kept ? cut : null,
              read);
        }
      }
    } catch (ExecutionException e) {
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new IOException(cause.getMessage(), cause);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("the node stops", e);
    } finally {
      counting.cancel(true);
    }
  }

  private void tell(BackupPhase phase, @Nullable ClusterCut cut, long doneBytes) {
    BackupProgress.Builder progress =
        BackupProgress.newBuilder().setPhase(phase).setDoneBytes(doneBytes).setAgain(again);
    if (cut != null) {
      for (ClusterCut.Part part : cut.parts()) {
        progress
            .setOfBytes(progress.getOfBytes() + part.count.getOfBytes())
            .setKeys(progress.getKeys() + part.count.getKeys());
      }
    }
    output.accept(BackupPart.newBuilder().setProgress(progress).build());
  }

  // ---------------------------------------------------------------- the file

  private void write(ClusterCut cut) throws BackupException {
    MetadataState metadata = state.get();
    long keys = 0;
    long deadlines = 0;
    boolean fieldDeadlines = false;
    for (ClusterCut.Part part : cut.parts()) {
      keys += part.count.getKeys();
      deadlines += part.count.getKeysWithDeadline();
      fieldDeadlines |= part.count.getFieldDeadlines();
    }
    int rdb = fieldDeadlines ? RdbFileWriter.VERSION_WITH_FIELD_DEADLINES : RdbFileWriter.VERSION;
    BackupReport.Builder report =
        BackupReport.newBuilder()
            .setClusterId(metadata.getClusterId())
            .setCutMillis(cut.cutMillis())
            .setRdbVersion(rdb)
            .setOldestRedis(fieldDeadlines ? "7.4" : "7.0")
            .setKeys(keys)
            .setSettings(metadata.getSettingsCount())
            .setUsers(metadata.getUsersCount())
            .setLibraries(metadata.getLibrariesCount());
    BytePieces pieces =
        new BytePieces(bytes -> output.accept(BackupPart.newBuilder().setData(bytes).build()));
    RdbFileWriter file = new RdbFileWriter(pieces);
    file.begin(rdb);
    about(file, metadata, cut, fieldDeadlines);
    file.sizes(keys, deadlines);
    long before = 0;
    for (ClusterCut.Part part : cut.parts()) {
      long from = file.bytes();
      export(cut, part, file, before);
      before += part.count.getOfBytes();
      report.addShards(
          BackupShard.newBuilder()
              .setNumber(part.shard.getNumber())
              .setNodeName(part.exporter.getName())
              .setIndex(part.count.getIndex())
              .setKeys(part.count.getKeys())
              .setBytes(file.bytes() - from));
      report.setPartsLeftOut(report.getPartsLeftOut() + part.count.getPartsLeftOut());
    }
    for (ClusterCut.Part part : cut.parts()) {
      CutCount count = part.count;
      file.about(
          "flotilla-shard:" + part.shard.getNumber(),
          Ascii.bytes("index=" + count.getIndex() + " keys=" + count.getKeys()));
    }
    file.end();
    pieces.flush();
    output.accept(BackupPart.newBuilder().setReport(report.setBytes(file.bytes())).build());
  }

  private void about(
      RdbFileWriter file, MetadataState metadata, ClusterCut cut, boolean fieldDeadlines) {
    file.about("redis-ver", Ascii.bytes(fieldDeadlines ? "7.4.0" : "7.0.0"));
    file.about("redis-bits", Ascii.bytes("64"));
    file.about("ctime", Ascii.bytes("" + cut.cutMillis() / 1000));
    file.about(FORMAT, Ascii.bytes("1"));
    file.about("flotilla-ver", Ascii.bytes(version));
    file.about("flotilla-cluster", Ascii.bytes(metadata.getClusterId()));
    file.about(CUT_MILLIS, Ascii.bytes("" + cut.cutMillis()));
    for (Setting setting : metadata.getSettingsList()) {
      file.about(SETTING + setting.getName(), setting.getValueBytes().toByteArray());
    }
    for (User user : metadata.getUsersList()) {
      file.about(
          USER + Ascii.text(user.getNameBytes().toByteArray()), user.getRules().toByteArray());
    }
    for (Library library : metadata.getLibrariesList()) {
      file.library(library.getCode().toByteArray());
    }
  }

  private void export(ClusterCut cut, ClusterCut.Part part, RdbFileWriter file, long before)
      throws BackupException {
    long[] toldNanos = {System.nanoTime()};
    try {
      nodes.export(
          part.exporter,
          part.request,
          piece -> {
            cut.maybeRemind(wallMillis.getAsLong());
            ByteString keys = piece.getKeys();
            file.keys(keys.toByteArray(), 0, keys.size());
            if (System.nanoTime() - toldNanos[0] > TELL.toNanos()) {
              toldNanos[0] = System.nanoTime();
              tell(BackupPhase.BACKUP_PHASE_WRITE, cut, before + piece.getReadBytes());
            }
          });
    } catch (IOException e) {
      throw new BackupException(
          true,
          "shard "
              + part.shard.getNumber()
              + " could not be read to its end from node "
              + part.exporter.getName()
              + ": "
              + e.getMessage(),
          e);
    }
  }
}
