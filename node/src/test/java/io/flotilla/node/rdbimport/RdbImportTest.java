package io.flotilla.node.rdbimport;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.ByteString;
import io.flotilla.node.backup.BackupMetadataFields;
import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportCounts;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.admin.ImportLeftOut;
import io.flotilla.proto.admin.ImportLeftOutReason;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportTypeCount;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.rdb.RdbFileWriter;
import io.flotilla.statemachine.rdb.RdbKeyWriter;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestSeed;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the import guarantees with leaders that reject requests or stop responding before or after
 * applying them, and with callers that disconnect at any point.
 */
@Tag("slow")
final class RdbImportTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final long NOW = 1_700_000_000_000L;
  private static final String TEMP_KEY_PREFIX = "flotilla:import:";
  static final GroupId GROUP = new GroupId(new UUID(7, 7));
  private static final int COMMAND_BYTES = 1 << 20;

  private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
  private final long seed = TestSeed.get();
  private final Random random = new Random(seed);
  private ClusterView view = VIEW;

  @AfterEach
  void close() {
    executor.shutdownNow();
  }

  /** A single shard with injected faults. */
  private final class FaultyShard implements ShardLeaders {
    final BareMachine machine;
    private final int faultPercent;

    FaultyShard(int faultPercent) {
      this(faultPercent, FeatureLevel.NEWEST);
    }

    FaultyShard(int faultPercent, int level) {
      machine = new BareMachine(TABLE, level);
      this.faultPercent = faultPercent;
      machine.verifyReads(false);
    }

    @Override
    public synchronized LoadResponse load(GroupId group, LoadRequest request) {
      LoadResponse.Builder b = LoadResponse.newBuilder();
      for (LoadWork work : request.getWorkList()) {
        boolean fault = random.nextInt(100) < faultPercent;
        int which = fault ? random.nextInt(3) : -1;
        LoadOutcome outcome = which == 0 || which == 1 ? null : execute(work);
        b.addOutcomes(
            switch (which) {
              case 0 -> LocalImportExecutor.writeOutcome(work, new Failure.NotReady("a fault"));
              case 1 ->
                  LocalImportExecutor.writeOutcome(
                      work, new Failure.Unknown("a fault, before it was done"));
              case 2 ->
                  LocalImportExecutor.writeOutcome(
                      work, new Failure.Unknown("a fault, after it was done"));
              default -> outcome;
            });
      }
      return b.build();
    }

    private LoadOutcome execute(LoadWork work) {
      if (work.getCommandsCount() == 0) {
        byte[] key = work.getCompare().toByteArray();
        int database = work.getDatabase();
        return LocalImportExecutor.compareOutcome(
            work,
            List.of(
                read(database, Ascii.bytes("DUMP"), key),
                read(database, Ascii.bytes("PEXPIRETIME"), key)));
      }
      List<byte[][]> commands = LocalImportExecutor.commands(work);
      return LocalImportExecutor.writeOutcome(
          work,
          commands.size() == 1 ? machine.execute(commands.get(0)) : machine.transaction(commands));
    }

    Reply read(int database, byte[]... argv) {
      byte[][] select = {Ascii.bytes("SELECT"), Ascii.bytes("" + database)};
      return database == 0
          ? call(argv)
          : ((Reply.Array) machine.transaction(List.of(select, argv))).elements().getLast();
    }

    Reply call(byte[]... argv) {
      return machine.execute(argv);
    }

    Reply call(String... args) {
      return machine.execute(Arrays.stream(args).map(Ascii::bytes).toArray(byte[][]::new));
    }

    /** Returns the name, fingerprint and expiration time of every key, except temporary keys. */
    List<String> content() {
      return content(0);
    }

    List<String> content(int database) {
      List<String> content = new ArrayList<>();
      for (Reply each :
          ((Reply.Array) read(database, Ascii.bytes("KEYS"), Ascii.bytes("*"))).elements()) {
        byte[] key = ((Reply.Bulk) each).bytes();
        Reply expiresAt = read(database, Ascii.bytes("PEXPIRETIME"), key);
        if (Ascii.text(key).startsWith(TEMP_KEY_PREFIX)) {
          assertThat(((Reply.Int) expiresAt).value()).as("temporary keys expire").isPositive();
          continue;
        }
        Reply.Bulk dump = (Reply.Bulk) read(database, Ascii.bytes("DUMP"), key);
        String fingerprint = Arrays.toString(LocalImportExecutor.fingerprint(dump.bytes()));
        content.add(Ascii.text(key) + " " + fingerprint + " " + expiresAt);
      }
      content.sort(null);
      return content;
    }
  }

  // ---------------------------------------------------------------- a file

  /** Creates a source with small and large values of every type. */
  private FaultyShard source() {
    FaultyShard source = new FaultyShard(0);
    for (int i = 0; i < 1_500; i++) {
      source.call("SET", "string:" + i, "value " + random.nextInt());
      if (i % 10 == 0) {
        source.call("PEXPIREAT", "string:" + i, "" + (NOW + 1_000_000 + i));
      }
    }
    for (int i = 0; i < 50; i++) {
      source.call("RPUSH", "list:" + i, "a", "b", "" + i);
      source.call("SADD", "set:" + i, "1", "2", "" + i);
      source.call("ZADD", "zset:" + i, "1.5", "a", "-inf", "b", "" + i, "c");
      source.call("HSET", "hash:" + i, "f", "v" + i, "g", "w");
      source.call("XADD", "stream:" + i, "1-" + i, "f", "v");
      source.call("PFADD", "hll:" + i, "a" + i);
    }
    source.call("HPEXPIREAT", "hash:7", "" + (NOW + 5_000_000), "FIELDS", "1", "f");
    String filler = "x".repeat(300);
    for (int i = 0; i < 2_500; i++) {
      source.call("RPUSH", "large list", filler + i);
      source.call("SADD", "large set", filler + i);
      source.call("ZADD", "large zset", "" + i / 7.0, filler + i);
      source.call("HSET", "large hash", "field" + i, filler + i);
      source.call("XADD", "large stream", "*", "f", filler, "g", "" + i);
    }
    for (int i = 0; i < 17_000; i++) { // enough members to be left unindexed
      String member = filler.substring(0, 30) + i;
      source.call("SADD", "set of many", member);
      source.call("ZADD", "zset of many", "" + -i / 7.0, member);
      source.call("HSET", "hash of many", member, "" + i);
    }
    source.call("PEXPIREAT", "zset of many", "" + (NOW + 8_000_000));
    source.call("SETRANGE", "large string", "3000000", "end");
    source.call("PEXPIREAT", "large string", "" + (NOW + 9_000_000));
    source.call("HPEXPIREAT", "large hash", "" + (NOW + 5_000_000), "FIELDS", "1", "field9");
    source.call("XGROUP", "CREATE", "large stream", "group", "0");
    source.call(
        "XREADGROUP", "GROUP", "group", "me", "COUNT", "20", "STREAMS", "large stream", ">");
    return source;
  }

  /** Builds the RDB file that Redis would save for the same data, without a checksum. */
  private static byte[] file(FaultyShard source, String... more) {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    file.writeBytes(Ascii.bytes("REDIS0012\u00fa\u0009redis-ver\u00057.4.0\u00fe\u0000"));
    for (Reply each : ((Reply.Array) source.call("KEYS", "*")).elements()) {
      byte[] key = ((Reply.Bulk) each).bytes();
      long expiresAt = ((Reply.Int) source.call(Ascii.bytes("PEXPIRETIME"), key)).value();
      if (expiresAt >= 0) {
        file.write(252);
        for (int i = 0; i < 8; i++) {
          file.write((int) (expiresAt >>> (8 * i)));
        }
      }
      byte[] payload = ((Reply.Bulk) source.call(Ascii.bytes("DUMP"), key)).bytes();
      file.write(payload[0]);
      file.write(key.length);
      file.writeBytes(key);
      file.write(payload, 1, payload.length - 11);
    }
    for (String each : more) {
      file.writeBytes(Ascii.bytes(each));
    }
    file.write(255);
    file.writeBytes(new byte[8]);
    return file.toByteArray();
  }

  static final ClusterView VIEW =
      new ClusterView.Builder()
          .clusterId("c")
          .shard(
              new ClusterView.Shard(
                  new ShardId("ab".repeat(20)),
                  1,
                  GROUP,
                  List.of(new NodeId("ab".repeat(20))),
                  null,
                  null,
                  1,
                  List.of(new ClusterView.SlotRange(0, ClusterView.SLOTS - 1))))
          .build();

  private void useLevel(int level) {
    view =
        new ClusterView.Builder()
            .clusterId("c")
            .featureLevel(level)
            .shard(VIEW.shards().getFirst())
            .build();
  }

  private ImportProgress run(ShardLeaders shard, InputStream file, ImportBegin begin)
      throws IOException {
    List<ImportProgress> reports = new ArrayList<>();
    run(shard, file, begin, reports);
    ImportProgress last = reports.get(reports.size() - 1);
    assertThat(last.getDone()).isTrue();
    return last;
  }

  private void run(
      ShardLeaders shard, InputStream file, ImportBegin begin, List<ImportProgress> reports)
      throws IOException {
    new RdbImport(begin, shard, () -> view, COMMAND_BYTES, () -> NOW, executor, reports::add)
        .run(file);
  }

  private static ImportBegin begin(ImportExisting existing) {
    return ImportBegin.newBuilder().setExisting(existing).build();
  }

  private static InputStream stream(byte[] file) {
    return new ByteArrayInputStream(file);
  }

  private static long keys(ImportCounts counts) {
    return counts.getTypesList().stream().mapToLong(ImportTypeCount::getKeys).sum()
        + counts.getSame();
  }

  // ---------------------------------------------------------------- tests

  @ParameterizedTest
  @ValueSource(ints = {FeatureLevel.FIRST, FeatureLevel.BULK_LOADS})
  void importsWholeFileDespiteLeaderFaults(int level) throws IOException {
    useLevel(level);
    System.out.println("-Dtests.seed=" + seed);
    FaultyShard source = source();
    List<String> expected = source.content();
    byte[] file = file(source);
    for (ImportExisting existing :
        List.of(ImportExisting.IMPORT_EXISTING_FAIL, ImportExisting.IMPORT_EXISTING_REPLACE)) {
      FaultyShard shard = new FaultyShard(3);
      ImportProgress last = run(shard, stream(file), begin(existing));
      assertThat(shard.content()).as("seed %s", seed).isEqualTo(expected);
      assertThat(keys(last.getCounts())).isEqualTo(expected.size());
      assertThat(last.getCounts().getLeftOutCount()).isZero();
      assertThat(last.getPlace().getOffset()).isEqualTo(file.length - 9L);
      assertThat(last.getRedisVersion()).isEqualTo("7.4.0");
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {FeatureLevel.FIRST, FeatureLevel.BULK_LOADS})
  void interruptedImportResumesWithoutDuplicates(int level) throws IOException {
    useLevel(level);
    FaultyShard source = source();
    byte[] file = file(source);
    FaultyShard shard = new FaultyShard(1);
    ImportBegin begin = begin(ImportExisting.IMPORT_EXISTING_FAIL);
    long keys = 0;
    int broken = 0;
    for (int offset = 0; ; broken++) {
      List<ImportProgress> reports = new ArrayList<>();
      InputStream rest = new ByteArrayInputStream(file, offset, file.length - offset);
      InputStream breaking =
          new InputStream() {
            private int left = 500_000 + random.nextInt(6_000_000);

            @Override
            public int read() throws IOException {
              byte[] one = new byte[1];
              return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
            }

            @Override
            public int read(byte[] into, int at, int length) throws IOException {
              if (left <= 0) {
                throw new IOException("broken off");
              }
              int read = rest.read(into, at, Math.min(length, left));
              left -= read;
              return read;
            }
          };
      try {
        run(shard, breaking, begin, reports);
      } catch (IOException e) {
        assertThat(e).hasMessage("broken off");
      }
      if (!reports.isEmpty()) {
        ImportProgress last = reports.get(reports.size() - 1);
        keys += keys(last.getCounts());
        offset = (int) last.getPlace().getOffset();
        begin = begin.toBuilder().setFrom(last.getPlace()).build();
        if (last.getDone()) {
          break;
        }
      }
    }
    assertThat(broken).as("seed %s", seed).isPositive();
    assertThat(shard.content()).as("seed %s", seed).isEqualTo(source.content());
    assertThat(keys).isEqualTo(source.content().size());
  }

  @Test
  void checkCountsWhatIsLoaded() throws IOException {
    byte[] file = file(source());
    ImportBegin load = begin(ImportExisting.IMPORT_EXISTING_FAIL);
    ImportBegin check = load.toBuilder().setCheckOnly(true).build();

    ImportCounts checked = run(new FaultyShard(0), stream(file), check).getCounts();

    assertThat(checked).isEqualTo(run(new FaultyShard(0), stream(file), load).getCounts());
  }

  @Test
  void repeatedImportChangesNothing() throws IOException {
    useLevel(FeatureLevel.BULK_LOADS);
    FaultyShard source = source();
    byte[] file = file(source);
    FaultyShard shard = new FaultyShard(0);
    run(shard, stream(file), begin(ImportExisting.IMPORT_EXISTING_FAIL));
    ImportProgress again = run(shard, stream(file), begin(ImportExisting.IMPORT_EXISTING_FAIL));
    assertThat(again.getCounts().getSame()).isEqualTo(source.content().size());
    assertThat(again.getCounts().getTypesCount()).isZero();
    assertThat(shard.content()).isEqualTo(source.content());
  }

  @ParameterizedTest
  @ValueSource(ints = {FeatureLevel.FIRST, FeatureLevel.BULK_LOADS})
  void conflictingKeyFollowsPolicy(int level) throws IOException {
    useLevel(level);
    FaultyShard source = new FaultyShard(0);
    source.call("SET", "a", "file's");
    source.call("SET", "b", "file's");
    for (int i = 0; i < 2_500; i++) {
      source.call("RPUSH", "large", "x".repeat(300));
    }
    byte[] file = file(source);
    for (String key : List.of("a", "large")) {
      for (ImportExisting existing :
          List.of(
              ImportExisting.IMPORT_EXISTING_FAIL,
              ImportExisting.IMPORT_EXISTING_SKIP,
              ImportExisting.IMPORT_EXISTING_REPLACE)) {
        FaultyShard shard = new FaultyShard(0);
        shard.call("SET", key, "cluster's");
        if (existing == ImportExisting.IMPORT_EXISTING_FAIL) {
          assertThatThrownBy(() -> run(shard, stream(file), begin(existing)))
              .isInstanceOf(ImportException.class)
              .hasMessageContaining("\"" + key + "\" exists");
          assertThat(text(shard.call("GET", key))).isEqualTo("cluster's");
        } else if (existing == ImportExisting.IMPORT_EXISTING_SKIP) {
          ImportProgress last = run(shard, stream(file), begin(existing));
          assertThat(last.getCounts().getExisting()).isEqualTo(1);
          assertThat(text(shard.call("GET", key))).isEqualTo("cluster's");
        } else {
          run(shard, stream(file), begin(existing));
          assertThat(shard.content()).isEqualTo(source.content());
        }
      }
    }
  }

  private static String text(Reply reply) {
    return Ascii.text(((Reply.Bulk) reply).bytes());
  }

  @Test
  void reportsSkippedData() throws IOException {
    FaultyShard source = new FaultyShard(0);
    source.call("SET", "a", "v");
    byte[] file =
        file(
            source,
            "\u00f5\u0003lib",
            "\u00fd\u0001\u0000\u0000\u0000\u0000\u0001e\u0001v",
            "\u0007\u0001m\u0081\u0000\u0010\u0083\u0010Q\u0087 \u0001\u0002\u0007\u0000",
            "\u00fe\u0003\u0000\u0001o\u0001v");
    FaultyShard shard = new FaultyShard(0);
    ImportCounts counts =
        run(shard, stream(file), begin(ImportExisting.IMPORT_EXISTING_FAIL)).getCounts();
    assertThat(counts.getExpired()).isEqualTo(1);
    assertThat(counts.getOtherDatabases()).isEqualTo(1);
    assertThat(counts.getLeftOutList().toString())
        .contains("function libraries", "a value of the module ABCDEFGHI")
        .contains("keys of database 3");
    assertThat(shard.content()).isEqualTo(source.content());
    ImportBegin all = ImportBegin.newBuilder().setAllDatabases(true).build();
    assertThat(keys(run(new FaultyShard(0), stream(file), all).getCounts())).isEqualTo(2);
    ImportBegin third = ImportBegin.newBuilder().addDatabases(3).build();
    assertThat(keys(run(new FaultyShard(0), stream(file), third).getCounts())).isEqualTo(1);
  }

  @Test
  void keptDatabasesAreLoadedUnderTheirNumbersDespiteFaults() throws IOException {
    FaultyShard source = source();
    byte[] file =
        file(source, "\u00fe\u0000\u0000\u0001a\u0001v", "\u00fe\u0010\u0000\u0001b\u0001v");
    file[Ascii.text(file).indexOf('\u00fe') + 1] = 15; // the first SELECTDB
    ImportBegin keep = ImportBegin.newBuilder().setKeepDatabases(true).build();
    FaultyShard shard = new FaultyShard(5);
    ClusterView raised = viewWithDatabases();

    List<ImportProgress> reports = new ArrayList<>();
    new RdbImport(keep, shard, () -> raised, COMMAND_BYTES, () -> NOW, executor, reports::add)
        .run(stream(file));

    assertThat(shard.content(15)).isEqualTo(source.content());
    assertThat(shard.content(0)).singleElement().asString().startsWith("a ");
    assertThat(reports.getLast().getCounts().getOtherDatabases()).as("database 16").isEqualTo(1);
    assertThat(keys(run(new FaultyShard(0), stream(file), keep).getCounts()))
        .as("below feature level 3")
        .isEqualTo(1);
  }

  @Test
  void selectedDatabaseKeepsItsNumberAndAStarMatchesTheEmptyKey() throws IOException {
    byte[] file = file(source(), "\u00fe\u0003\u0000\u0000\u0001v");
    ImportBegin begin =
        ImportBegin.newBuilder()
            .setKeepDatabases(true)
            .addDatabases(3)
            .addMatching(ByteString.copyFromUtf8("*"))
            .build();
    FaultyShard shard = new FaultyShard(0);

    new RdbImport(
            begin,
            shard,
            RdbImportTest::viewWithDatabases,
            COMMAND_BYTES,
            () -> NOW,
            executor,
            report -> {})
        .run(stream(file));

    assertThat(shard.content(0)).isEmpty();
    assertThat(shard.content(3)).hasSize(1);
  }

  @Test
  void databaseIsSkippedWholeIfTheFeatureLevelRisesMeanwhile() throws IOException {
    byte[] file = file(new FaultyShard(0), "\u00fe\u0003\u0000\u0001a\u0001v\u0000\u0001b\u0001v");
    ImportBegin keep = ImportBegin.newBuilder().setKeepDatabases(true).build();
    Iterator<ClusterView> views =
        Stream.concat(Stream.of(VIEW), Stream.generate(RdbImportTest::viewWithDatabases))
            .iterator();
    FaultyShard shard = new FaultyShard(0);
    List<ImportProgress> reports = new ArrayList<>();

    new RdbImport(keep, shard, views::next, COMMAND_BYTES, () -> NOW, executor, reports::add)
        .run(stream(file));

    assertThat(shard.content(3)).isEmpty();
    assertThat(reports.getLast().getCounts().getOtherDatabases()).isEqualTo(2);
  }

  private static ClusterView viewWithDatabases() {
    return new ClusterView.Builder()
        .clusterId("c")
        .shard(requireNonNull(VIEW.shardOf(0)))
        .featureLevel(FeatureLevel.PLAIN_CLIENTS)
        .build();
  }

  @Test
  void compactStreamWithALargeDumpIsLoadedInPieces() throws IOException {
    useLevel(FeatureLevel.BULK_LOADS);
    FaultyShard source = new FaultyShard(0);
    for (int i = 1; i <= 5_000; i++) {
      source.call("XADD", "s", i + "-0", "f".repeat(1_000), "1");
    }
    FaultyShard shard = new FaultyShard(0);

    ImportCounts counts =
        run(shard, stream(file(source)), begin(ImportExisting.IMPORT_EXISTING_FAIL)).getCounts();

    assertThat(counts.getInPieces()).isEqualTo(1);
    assertThat(shard.call("XLEN", "s")).isEqualTo(Reply.integer(5_000));
  }

  @Test
  void checkLoadsNothingAndFindsOversizedElements() throws IOException {
    FaultyShard source = new FaultyShard(0);
    source.call("SET", "a", "v");
    source.call("SETRANGE", "string", "2000000", "end");
    source.call("RPUSH", "list", "x".repeat(2_000_000));
    byte[] file = file(source);
    FaultyShard shard = new FaultyShard(0);
    ImportCounts counts =
        run(shard, stream(file), ImportBegin.newBuilder().setCheckOnly(true).build()).getCounts();
    assertThat(counts.getTooLong()).isEqualTo(1);
    assertThat(counts.getInPieces()).isEqualTo(1);
    assertThat(keys(counts)).isEqualTo(2);
    assertThat(shard.content()).isEmpty();
    assertThatThrownBy(() ->
            run(
                shard,
                stream(Arrays.copyOf(file, file.length - 100)),
                begin(ImportExisting.IMPORT_EXISTING_FAIL)))
        .isInstanceOf(ImportException.class)
        .hasMessageContaining("(at byte ");
  }

  @Test
  void skippedKeysAreNamed() throws IOException {
    FaultyShard source = new FaultyShard(0);
    source.call("SET", "fits", "v");
    source.call("RPUSH", "long", "x".repeat(COMMAND_BYTES));
    String[] odd = new String[15];
    Arrays.setAll(odd, i -> "\u0002\u0003d" + (i + 10) + "\u0002\u0001m\u0001m");
    byte[] file = file(source, String.join("", odd), "\u0001\u0001e\u0000");
    for (boolean checkOnly : new boolean[] {true, false}) {
      FaultyShard shard = new FaultyShard(0);
      ImportBegin begin =
          begin(ImportExisting.IMPORT_EXISTING_FAIL).toBuilder().setCheckOnly(checkOnly).build();
      ImportCounts counts = run(shard, stream(file), begin).getCounts();
      assertThat(keys(counts)).isEqualTo(1);
      assertThat(counts.getLeftOutList())
          .extracting(ImportLeftOut::getReason, ImportLeftOut::getCount, ImportLeftOut::getMissed)
          .containsExactlyInAnyOrder(
              tuple(ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_DAMAGED, 15L, true),
              tuple(ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_TOO_LONG, 1L, true),
              tuple(ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_EMPTY, 1L, false));
      assertThat(counts.getLeftOutList())
          .flatExtracting(ImportLeftOut::getKeysList)
          .contains("\"long\"", "\"e\"", "\"d10\"", "\"d19\"")
          .doesNotContain("\"d20\"");
    }
  }

  /** Otherwise a lagging node would serve restored keys without access control. */
  @Test
  void awaitsUsersOnceBeforeKeysAndReportsUnconfirmedNode() throws IOException {
    String users = "\u00fa\u000fflotilla-user:a\u0002on\u00fa\u000fflotilla-user:b\u0002on";
    for (String key : List.of("", "\u0000\u0001k\u0001v")) {
      FaultyShard shard = new FaultyShard(0);
      List<Integer> keysAtEachWait = new ArrayList<>();
      List<ImportProgress> reports = new ArrayList<>();
      BackupMetadataFields shared =
          new BackupMetadataFields(
              FeatureLevel.NEWEST,
              entry -> {},
              () -> {
                keysAtEachWait.add(shard.content().size());
                return List.of("n3");
              });
      new RdbImport(
              ImportBegin.getDefaultInstance(),
              shard,
              () -> VIEW,
              COMMAND_BYTES,
              () -> NOW,
              executor,
              reports::add)
          .withClusterState(shared, library -> null)
          .run(new ByteArrayInputStream(file(shard, users, key)));
      assertThat(keysAtEachWait).containsExactly(0);
      assertThat(reports.getLast().getCounts().getUsersUnconfirmedByList()).containsExactly("n3");
      assertThat(shard.content()).hasSize(key.isEmpty() ? 0 : 1);
    }
  }

  @Test
  void loadsTheKeysOfAFileWithRediSearchsData() throws IOException {
    // A module ID is its name in Base64, followed by ten bits of version.
    String moduleId = Ascii.text(Base64.getUrlDecoder().decode("ft_index0AA"));
    String auxiliary = "\u00f7\u0081" + moduleId + "\u0002\u0001\u0005\u0003idx\u0000";
    FaultyShard shard = new FaultyShard(0);
    List<ImportProgress> reports = new ArrayList<>();

    new RdbImport(
            ImportBegin.getDefaultInstance(),
            shard,
            () -> VIEW,
            COMMAND_BYTES,
            () -> NOW,
            executor,
            reports::add)
        .run(new ByteArrayInputStream(file(shard, auxiliary, "\u0000\u0001k\u0001v")));

    assertThat(shard.content()).hasSize(1);
    assertThat(reports.getLast().getCounts().getLeftOut(0).getWhat())
        .contains("must be created again with FT.CREATE");
  }

  @Test
  void restoreSkipsAndReportsSettingsThatConfigSetRejects() throws IOException {
    String settings =
        setting("maxmemory", "1kb")
            + setting("flotilla-rebuild-after", "soon")
            + setting("command-max-steps", "2000000")
            + setting("unknown", "1");
    FaultyShard shard = new FaultyShard(0);
    List<PutSetting> stored = new ArrayList<>();
    List<ImportProgress> reports = new ArrayList<>();
    BackupMetadataFields levelTwo =
        new BackupMetadataFields(2, entry -> stored.add(entry.getPutSetting()), List::of);

    new RdbImport(
            ImportBegin.newBuilder().setSharedState(true).build(),
            shard,
            () -> VIEW,
            COMMAND_BYTES,
            () -> NOW,
            executor,
            reports::add)
        .withClusterState(levelTwo, library -> null)
        .run(new ByteArrayInputStream(file(shard, settings, "\u0000\u0001k\u0001v")));

    assertThat(stored)
        .extracting(PutSetting::getName, PutSetting::getValue)
        .containsExactly(tuple("maxmemory", "1024"));
    assertThat(reports.getLast().getCounts().getLeftOutList())
        .extracting(ImportLeftOut::getCount, ImportLeftOut::getMissed)
        .containsExactly(tuple(3L, true));
    assertThat(shard.content()).hasSize(1);
  }

  private static String setting(String name, String value) {
    String field = "flotilla-setting:" + name;
    return "\u00fa" + (char) field.length() + field + (char) value.length() + value;
  }

  /** Removes the temporary keys of large values, as an eviction or a FLUSHALL does. */
  private static void evictTempKeys(FaultyShard shard) {
    for (Reply each : ((Reply.Array) shard.call("KEYS", TEMP_KEY_PREFIX + "*")).elements()) {
      shard.call(Ascii.bytes("DEL"), ((Reply.Bulk) each).bytes());
    }
  }

  private FaultyShard sourceOfOneLargeValue(String command) {
    FaultyShard source = new FaultyShard(0);
    for (int i = 0; i < 6; i++) {
      source.call(command.formatted(i + 1, i + "x".repeat(200_000)).split(" "));
    }
    return source;
  }

  /** The eviction precedes each call in turn, and the reply to that call may be lost. */
  @ParameterizedTest
  @ValueSource(strings = {"APPEND k %d%s", "RPUSH k %d%s", "HSET k %d %s", "XADD k %d f %s"})
  void largeValueIsCompleteIfItsTemporaryKeyIsEvictedOnce(String command) throws IOException {
    FaultyShard source = sourceOfOneLargeValue(command);
    byte[] file = file(source);
    for (boolean replyIsLost : new boolean[] {false, true}) {
      for (int evictAt = 1; evictAt <= 10; evictAt++) {
        FaultyShard shard = new FaultyShard(0);
        int[] callsLeft = {evictAt};
        ShardLeaders evicting =
            (group, request) -> {
              if (callsLeft[0]-- != 0) {
                return shard.load(group, request);
              }
              evictTempKeys(shard);
              LoadResponse response = shard.load(group, request);
              return replyIsLost
                  ? ImportBatch.allFailed(request, LoadVerdict.LOAD_VERDICT_UNKNOWN, "lost")
                  : response;
            };

        run(evicting, stream(file), begin(ImportExisting.IMPORT_EXISTING_REPLACE));

        assertThat(shard.content())
            .as("evicted before call %d, reply lost: %s", evictAt, replyIsLost)
            .isEqualTo(source.content());
      }
    }
  }

  @Test
  void importStopsIfATemporaryKeyIsEvictedEveryTime() {
    byte[] file = file(sourceOfOneLargeValue("RPUSH k %d%s"));
    FaultyShard shard = new FaultyShard(0);
    ShardLeaders evicting =
        (group, request) -> {
          if (request.getWork(0).getCommandsList().stream()
              .anyMatch(command -> command.getArguments(0).toStringUtf8().equals("RPUSH"))) {
            evictTempKeys(shard);
          }
          return shard.load(group, request);
        };

    assertThatThrownBy(
            () -> run(evicting, stream(file), begin(ImportExisting.IMPORT_EXISTING_FAIL)))
        .isInstanceOf(ImportException.class)
        .hasMessageContaining("maxmemory");
    assertThat(shard.content()).isEmpty();
  }

  /** The CLI aborts an import that reports no progress for a while. */
  @Test
  void hugeKeyReportsProgress() throws IOException {
    int length = 5 << 20;
    ByteBuffer file = ByteBuffer.allocate(length + 26);
    file.put(Ascii.bytes("REDIS0009"))
        .put(new byte[] {0, 1, 'k', (byte) 0x80})
        .putInt(length)
        .put(new byte[length])
        .put((byte) 0xff);
    List<ImportProgress> reports = new ArrayList<>();
    run(
        new FaultyShard(0),
        new ByteArrayInputStream(file.array()),
        begin(ImportExisting.IMPORT_EXISTING_FAIL),
        reports);
    assertThat(reports)
        .filteredOn(each -> each.getPlace().getOffset() < length)
        .hasSizeGreaterThan(2);
  }

  @ParameterizedTest
  @ValueSource(ints = {10, 600_000})
  void reasonForRetryIsReportedBeforeTheKeyIsLoaded(int valueBytes) throws IOException {
    FaultyShard source = new FaultyShard(0);
    source.call("SET", "k", "x".repeat(valueBytes));
    FaultyShard target = new FaultyShard(0);
    AtomicInteger rejections = new AtomicInteger(2);
    ShardLeaders full =
        (group, request) ->
            rejections.getAndDecrement() > 0
                ? ImportBatch.allFailed(
                    request, LoadVerdict.LOAD_VERDICT_NOT_DONE, "memory is full")
                : target.load(group, request);
    List<ImportProgress> reports = new ArrayList<>();

    run(full, stream(file(source)), begin(ImportExisting.IMPORT_EXISTING_FAIL), reports);

    assertThat(reports)
        .filteredOn(report -> !report.getWaiting().isEmpty())
        .singleElement()
        .returns("memory is full", ImportProgress::getWaiting)
        .returns(0L, report -> keys(report.getCounts()));
    assertThat(target.content()).isEqualTo(source.content());
  }

  @Test
  void longStringIsReadOnlyIfItFitsInTheHeap() {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    file.writeBytes(Ascii.bytes("REDIS0010"));
    RdbKeyWriter writer = new RdbKeyWriter(file::write);
    writer.key(Ascii.bytes("fits"), StringValue.of(new byte[2_000_000]), Expirable.NEVER);
    writer.beginString(Ascii.bytes("long"), 100_000_000, Expirable.NEVER);
    List<Long> amounts = new ArrayList<>();
    ImportBegin check = ImportBegin.newBuilder().setCheckOnly(true).build();
    ShardLeaders none =
        (group, request) -> {
          throw new AssertionError("a check loads nothing");
        };
    RdbImport limited =
        new RdbImport(check, none, () -> VIEW, COMMAND_BYTES, () -> NOW, executor, progress -> {})
            .withHeap(bytes -> bytes < 150_000_000 && amounts.add(bytes));

    assertThatThrownBy(() -> limited.run(new ByteArrayInputStream(file.toByteArray())))
        .hasMessageContaining("100000000 bytes needs twice as much free heap");
    assertThat(amounts).containsExactly(4_000_000L, -2_000_000L, -2_000_000L);
  }

  @Test
  void shardThatLagsBehindTheFeatureLevelGetsOrdinaryCommands() throws IOException {
    useLevel(FeatureLevel.BULK_LOADS);
    FaultyShard source = source();
    FaultyShard shard = new FaultyShard(0, FeatureLevel.BULK_LOADS - 1);

    run(shard, stream(file(source)), begin(ImportExisting.IMPORT_EXISTING_FAIL));

    assertThat(shard.content()).isEqualTo(source.content());
  }

  @Test
  void packedKeysShareACommandAndFollowTheRestoredLimits() throws IOException {
    useLevel(FeatureLevel.BULK_LOADS);
    FaultyShard shard = new FaultyShard(0);
    shard.read(3, Ascii.bytes("SET"), Ascii.bytes("b"), Ascii.bytes("old"));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    RdbFileWriter file = new RdbFileWriter(bytes::write);
    file.begin(10);
    file.aux("flotilla-setting:hash-max-listpack-value", Ascii.bytes("100"));
    RdbKeyWriter keys = new RdbKeyWriter(file::keys);
    keys.select(3);
    HashValue hash = HashValue.restoring(new SipHash(0, 0), true);
    hash.restore(Ascii.bytes("field"), new byte[80]);
    List.of("a", "b", "c").forEach(key -> keys.key(Ascii.bytes(key), hash, Expirable.NEVER));
    keys.flush();
    file.end();
    List<LoadRequest> requests = new ArrayList<>();
    ShardLeaders recording =
        (group, request) -> {
          requests.add(request);
          return shard.load(group, request);
        };
    List<ImportProgress> reports = new ArrayList<>();
    ImportBegin begin =
        begin(ImportExisting.IMPORT_EXISTING_SKIP).toBuilder()
            .setKeepDatabases(true)
            .setSharedState(true)
            .build();

    new RdbImport(begin, recording, () -> view, COMMAND_BYTES, () -> NOW, executor, reports::add)
        .withClusterState((name, value) -> ClusterStateImporter.Kind.SETTING, text -> null)
        .run(stream(bytes.toByteArray()));

    assertThat(requests.getFirst().getWorkCount()).isOne();
    assertThat(requests.getLast().getWork(0).getCompare().toStringUtf8()).isEqualTo("b");
    assertThat(reports.getLast().getCounts().getExisting()).isOne();
    assertThat(
            Notation.inline(
                shard.read(3, Ascii.bytes("OBJECT"), Ascii.bytes("ENCODING"), Ascii.bytes("c"))))
        .contains("listpack");
  }

  private static boolean hasCommand(LoadRequest request, String name) {
    return request.getWorkList().stream()
        .flatMap(work -> LocalImportExecutor.commands(work).stream())
        .anyMatch(command -> Ascii.text(command[0]).toUpperCase(Locale.ROOT).contains(name));
  }

  private byte[] fileWithSmallKeyAndLargeList() {
    ListValue list = ListValue.restoring(true);
    for (int i = 0; i < 2_500; i++) {
      list.restore(new byte[300]);
    }
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    RdbFileWriter file = new RdbFileWriter(bytes::write);
    file.begin(10);
    RdbKeyWriter keys = new RdbKeyWriter(file::keys);
    keys.key(Ascii.bytes("small"), StringValue.of(Ascii.bytes("v")), Expirable.NEVER);
    keys.key(Ascii.bytes("large"), list, Expirable.NEVER);
    keys.flush();
    file.end();
    return bytes.toByteArray();
  }

  @Test
  void largeKeyAppearsOnlyAfterEarlierKeys() throws IOException {
    useLevel(FeatureLevel.BULK_LOADS);
    FaultyShard shard = new FaultyShard(0);
    CompletableFuture<Thread> largeLoader = new CompletableFuture<>();
    ShardLeaders slowForSmallKeys =
        (group, request) -> {
          if (hasCommand(request, "LOADPART")) {
            largeLoader.complete(Thread.currentThread());
          } else if (hasCommand(request, "LOADKEYS")) {
            while (largeLoader.join().getState() != Thread.State.WAITING) {
              ImportWaits.pause();
            }
            assertThat(shard.content()).isEmpty();
          }
          return shard.load(group, request);
        };

    run(
        slowForSmallKeys,
        stream(fileWithSmallKeyAndLargeList()),
        begin(ImportExisting.IMPORT_EXISTING_FAIL));

    assertThat(largeLoader).isCompleted();
    assertThat(shard.content()).hasSize(2);
  }

  @Test
  void partWithUnknownOutcomeIsNotResent() throws IOException {
    useLevel(FeatureLevel.BULK_LOADS);
    FaultyShard shard = new FaultyShard(0);
    List<Integer> partHashes = new ArrayList<>();
    ShardLeaders losesSecondReply =
        (group, request) -> {
          LoadResponse response = shard.load(group, request);
          if (!hasCommand(request, "LOADPART")) {
            return response;
          }
          partHashes.add(request.hashCode());
          return partHashes.size() == 2
              ? ImportBatch.allFailed(request, LoadVerdict.LOAD_VERDICT_UNKNOWN, "")
              : response;
        };

    run(
        losesSecondReply,
        stream(fileWithSmallKeyAndLargeList()),
        begin(ImportExisting.IMPORT_EXISTING_FAIL));

    assertThat(partHashes).hasSizeGreaterThan(2).doesNotHaveDuplicates();
    assertThat(((Reply.Int) shard.call("LLEN", "large")).value()).isEqualTo(2_500);
  }

  @Test
  void mergedDatabasesDoNotShareAWindow() throws IOException {
    useLevel(FeatureLevel.BULK_LOADS);
    FaultyShard shard = new FaultyShard(0);
    List<String> values = new ArrayList<>();
    ShardLeaders recording =
        (group, request) -> {
          LoadResponse response = shard.load(group, request);
          values.add(Ascii.text(((Reply.Bulk) shard.call("GET", "k")).bytes()));
          return response;
        };

    run(
        recording,
        stream(file(shard, "\0\1k\1a", "\376\1", "\0\1k\1b")),
        begin(ImportExisting.IMPORT_EXISTING_REPLACE).toBuilder().setAllDatabases(true).build());

    assertThat(values).containsExactly("a", "b");
  }
}
