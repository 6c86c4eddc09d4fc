package io.flotilla.node.rdbimport;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.modules.cms.CountMinSketch;
import io.flotilla.statemachine.modules.tdigest.TDigest;
import io.flotilla.statemachine.rdb.RdbFileWriter;
import io.flotilla.statemachine.rdb.RdbKeyWriter;
import io.flotilla.statemachine.rdb.RdbVersion;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.ChunkReader;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Every data type, small and large, must survive each way of copying a key. This test is in the
 * importer's package because the other paths are public.
 */
@Tag("slow")
final class DataTypeContractTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final SipHash HASH = new SipHash(1, 2);
  private static final byte[] KEY = Ascii.bytes("k");
  private static final String EXPIRES_AT = "1800000000000";

  /** Large samples exceed this, so they are imported in chunks. */
  private static final int MAX_COMMAND_BYTES = 512 << 10;

  private static final int STEP_BYTES = 16 << 10;

  private static final List<Form> FORMS =
      List.of(
          new Form("string", "SET k $", "APPEND k $", "GET k"),
          new Form("list", "RPUSH k $", "LPUSH k $; RPUSH k #; LSET k 1 $x", "LRANGE k 0 -1"),
          new Form("set", "SADD k first", "SADD k $; SREM k first; SADD k first", "SMEMBERS k"),
          new Form(
              "sorted set", "ZADD k -inf $", "ZADD k #.5 $ # last", "ZRANGE k 0 -1 WITHSCORES"),
          new Form("hash", "HSET k last $", "HSET k f# $ last #", "HGETALL k"),
          new Form(
              "hash with TTLs",
              "HSET k last $",
              "HSET k f# $ last #; HEXPIRE k # FIELDS 1 f#",
              "HGETALL k; HPEXPIRETIME k FIELDS 3 last f1 f2"),
          new Form(
              "JSON",
              "JSON.SET k . {\"a\":[\"$\"],\"n\":0.5}",
              "JSON.ARRAPPEND k .a \"$\"; JSON.SET k .m# [#]; JSON.NUMINCRBY k .n 1",
              "JSON.GET k"),
          new Form(
              "Bloom filter",
              "BF.RESERVE k 1e-280 1",
              "BF.MADD k $ a# b# c#",
              "BF.INFO k; BF.MEXISTS k a1 b3 c900 d1; BF.SCANDUMP k 1"),
          new Form(
              "cuckoo filter",
              "CF.RESERVE k 2048 EXPANSION 512",
              "CF.INSERT k ITEMS $ a# a# b# last; CF.DEL k last",
              "CF.INFO k; CF.COUNT k a1; CF.MEXISTS k b3 b900 last; CF.SCANDUMP k 1"),
          new Form(
              "count-min sketch",
              "CMS.INITBYDIM k 50000 3",
              "CMS.INCRBY k $ # last 1",
              "CMS.INFO k; CMS.QUERY k 1vv last"),
          new Form(
              "Top-K sketch",
              "TOPK.RESERVE k 800 20000 3 1e-300",
              "TOPK.INCRBY k $ # last 1",
              "TOPK.INFO k; TOPK.LIST k WITHCOUNT; TOPK.COUNT k last"),
          new Form(
              "t-digest",
              "TDIGEST.CREATE k COMPRESSION 500",
              "TDIGEST.ADD k # -# #.5 #e3 1 #e-3",
              "TDIGEST.QUANTILE k 0 0.01 0.3 0.5 0.99 1; TDIGEST.RANK k 2 1e9"),
          new Form(
              "stream",
              "XGROUP CREATE k g 0 MKSTREAM",
              "XADD k #-1 f $; XREADGROUP GROUP g c STREAMS k >",
              "XRANGE k - +; XPENDING k g - + 10000; XINFO GROUPS k"),
          new Form(
              "stream with consumers that have never read",
              "XGROUP CREATE k g 0 MKSTREAM",
              "XADD k #-1 f $; XGROUP CREATECONSUMER k g c#",
              "XRANGE k - +; XINFO STREAM k FULL COUNT 1"),
          new Form(
              "stream with producers", "XADD k * f $", "XADD k IDMP p m# * f $", "XRANGE k - +"));

  /**
   * Commands on the key {@code k}, separated by semicolons. {@code #} is the number of the write,
   * and {@code $} an element that contains it.
   *
   * @param write adds an element, and changes an existing one if the type allows that
   * @param read returns the whole content
   */
  record Form(String name, String create, String write, String read) {}

  record Sample(Form form, boolean large) {
    @Override
    public String toString() {
      return (large ? "large " : "small ") + form.name();
    }
  }

  static Stream<Sample> samples() {
    return Stream.concat(
        FORMS.stream().flatMap(form -> Stream.of(new Sample(form, false), new Sample(form, true))),
        Stream.of(
            new Sample(new Form("integer set", "SADD k #", "SADD k -#", "SMEMBERS k"), false),
            new Sample(new Form("counter", "SET k #", "INCR k", "GET k"), false)));
  }

  @Test
  void everyTypeIsListedAndHasSample() {
    List<Value> values =
        FORMS.stream().map(form -> Shard.with(new Sample(form, false)).value()).toList();

    assertThat(values)
        .filteredOn(value -> !(value instanceof ModuleValue))
        .<Class<?>>map(Value::getClass)
        .hasSameElementsAs(
            Stream.of(Value.class.getPermittedSubclasses())
                .filter(each -> each != ModuleValue.class)
                .toList());
    assertThat(values)
        .<DataType<?>>map(Value::type)
        .hasSameElementsAs(ModuleTypes.dataTypesAt(FeatureLevel.NEWEST));
    assertThat(values).map(RdbVersion::of).containsOnly(RdbVersion.values());
  }

  @ParameterizedTest
  @MethodSource("samples")
  void snapshotIgnoresConcurrentWrites(Sample sample) throws IOException {
    Shard source = Shard.with(sample);
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    source.machine().beginSnapshot(snapshot::writeBytes);
    do {
      source.write();
    } while (source.machine().step(STEP_BYTES));

    Shard restored = Shard.with(sample);
    restored.call("FLUSHALL");
    restored.machine().restore(new ByteArrayInputStream(snapshot.toByteArray()));

    assertEqual(restored, Shard.with(sample));
    while (restored.writes < source.writes) {
      restored.write();
    }
    assertEqual(restored, source);
  }

  @ParameterizedTest
  @MethodSource("samples")
  void dumpCanBeRestored(Sample sample) {
    Shard source = Shard.with(sample);
    Shard target = new Shard(sample);

    target.call(
        Ascii.bytes("RESTORE"), KEY, Ascii.bytes(EXPIRES_AT), source.dump(), Ascii.bytes("ABSTTL"));

    assertEqual(target, source);
  }

  @ParameterizedTest
  @MethodSource("samples")
  void copyIsIndependentOfItsSource(Sample sample) {
    Shard shard = Shard.with(sample);

    shard.call("COPY k {k}copy");
    shard.write();
    shard.call("RENAME {k}copy k");

    assertEqual(shard, Shard.with(sample));
  }

  @ParameterizedTest
  @MethodSource("samples")
  void slotMoveIncludesConcurrentWrites(Sample sample) {
    Shard source = Shard.with(sample);
    Shard target = new Shard(sample);
    SlotSet slots = SlotSet.of(IntStream.of(HashSlot.of(KEY)));
    target.move(freeze(1, slots)); // It must give up the slot before it can receive it.
    target.move(finish(1));

    SlotExport export = source.machine().moves().beginExport(2, slots);
    target.move(export.openStep());
    do {
      source.write();
      target.move(export.next(STEP_BYTES));
    } while (export.backlog().hasKeys());
    source.move(freeze(2, slots));
    MoveStep step;
    do {
      step = export.next(STEP_BYTES);
      target.move(step);
    } while (!step.getCopy().hasSealedAtMillis());
    target.move(finish(2));

    Shard expected = Shard.with(sample);
    while (expected.writes < source.writes) {
      expected.write();
    }
    assertEqual(target, expected);
  }

  @ParameterizedTest
  @MethodSource("samples")
  void backupCanBeImported(Sample sample) throws IOException {
    Shard source = Shard.with(sample);
    Shard target = new Shard(sample);
    ClusterView view =
        new ClusterView.Builder()
            .clusterId("c")
            .featureLevel(FeatureLevel.NEWEST)
            .shard(RdbImportTest.VIEW.shards().getFirst())
            .build();
    ImportBegin begin =
        ImportBegin.newBuilder().setExisting(ImportExisting.IMPORT_EXISTING_REPLACE).build();

    try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
      new RdbImport(begin, target, () -> view, MAX_COMMAND_BYTES, () -> 0, executor, progress -> {})
          .run(new ByteArrayInputStream(source.backup()));
    }

    boolean chunked =
        switch (source.value()) {
          case CountMinSketch largeFromTheStart -> true;
          case TDigest alwaysSmall -> false;
          default -> sample.large();
        };
    assertThat(target.loads > 1).as("imported in chunks").isEqualTo(chunked);
    assertEqual(target, source);
  }

  @ParameterizedTest
  @MethodSource("samples")
  void idempotentChunksCanBeResent(Sample sample) {
    Shard source = Shard.with(sample);
    Shard target = new Shard(sample);

    LargeValueSplitter.write(
        new LargeValue.Built(source.value()),
        KEY,
        FeatureLevel.NEWEST,
        true,
        (commands, idempotent) -> {
          commands.forEach(target::call);
          if (idempotent) {
            commands.forEach(target::call);
          }
        });
    target.call("PEXPIREAT k " + EXPIRES_AT);

    assertEqual(target, source);
  }

  @ParameterizedTest
  @MethodSource("samples")
  void writeChangesContentAndFingerprint(Sample sample) {
    Shard shard = Shard.with(sample);
    List<String> content = shard.content();
    byte[] fingerprint = shard.fingerprint();

    shard.write();

    assertThat(shard.content()).isNotEqualTo(content);
    assertThat(shard.fingerprint()).isNotEqualTo(fingerprint);
  }

  private static void assertEqual(Shard actual, Shard expected) {
    assertThat(actual.content().equals(expected.content())).as("equal content").isTrue();
    assertThat(actual.fingerprint()).as("fingerprint").isEqualTo(expected.fingerprint());
    assertThat(Arrays.mismatch(actual.dump(), expected.dump()))
        .as("first difference in DUMP")
        .isNegative();
    assertThat(actual.machine().bytes()).as("footprint").isEqualTo(expected.machine().bytes());
  }

  private static MoveStep freeze(long number, SlotSet slots) {
    return MoveStep.newBuilder()
        .setNumber(number)
        .setFreeze(MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(slots)))
        .build();
  }

  private static MoveStep finish(long number) {
    return MoveStep.newBuilder()
        .setNumber(number)
        .setFinish(MoveStep.Finish.newBuilder().setEpoch(number + 1))
        .build();
  }

  /** A state machine for one sample. */
  private static final class Shard implements ShardLeaders {
    private final BareMachine bare = new BareMachine(TABLE);
    private final Sample sample;
    private int writes;
    private int loads;

    Shard(Sample sample) {
      this.sample = sample;
      bare.verifyReads(false);
    }

    static Shard with(Sample sample) {
      Shard shard = new Shard(sample);
      shard.call(sample.form().create());
      while (shard.writes < (sample.large() ? 900 : 3)) {
        shard.write();
      }
      shard.call("PEXPIREAT k " + EXPIRES_AT);
      return shard;
    }

    ShardStateMachine machine() {
      return bare.machine();
    }

    void write() {
      writes++;
      call(sample.form().write());
    }

    void move(MoveStep step) {
      bare.control(time -> new LogEntry.Move(time, step));
    }

    List<Reply> call(String commands) {
      String element = writes + "v".repeat(sample.large() ? 800 : 1);
      return Stream.of(commands.replace("#", "" + writes).replace("$", element).split("; ", -1))
          .map(
              line -> call(Stream.of(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new)))
          .toList();
    }

    Reply call(byte[]... argv) {
      Reply reply = bare.execute(argv);
      assertThat(reply).isNotInstanceOfAny(Reply.Error.class, Reply.Elsewhere.class);
      return reply;
    }

    List<String> content() {
      return call("TYPE k; PEXPIRETIME k; " + sample.form().read()).stream()
          .map(Notation::inline)
          .toList();
    }

    byte[] dump() {
      return ((Reply.Bulk) call("DUMP k").getFirst()).bytes();
    }

    byte[] fingerprint() {
      return LocalImportExecutor.fingerprint(dump());
    }

    /** Reads the value from a snapshot, as a backup does. */
    Value value() {
      ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
      machine().beginSnapshot(snapshot::writeBytes);
      while (machine().hasWork()) {
        machine().step(Integer.MAX_VALUE);
      }
      List<Value> values = new ArrayList<>();
      ChunkReader.KeyConsumer collector =
          new ChunkReader.KeyConsumer() {
            @Override
            public SipHash hash() {
              return HASH;
            }

            @Override
            public void key(
                int database, byte[] key, Value value, long expiresAtMillis, long version) {
              values.add(value);
            }
          };
      try {
        new ChunkReader(new ByteArrayInputStream(snapshot.toByteArray()))
            .readKeys(header -> collector);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      return values.getFirst();
    }

    byte[] backup() {
      Value value = value();
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      RdbFileWriter file = new RdbFileWriter(bytes::write);
      file.begin(RdbVersion.of(value).number);
      file.sizes(1, 1);
      RdbKeyWriter keys = new RdbKeyWriter(file::keys);
      keys.key(KEY, value, Long.parseLong(EXPIRES_AT));
      keys.flush();
      file.end();
      return bytes.toByteArray();
    }

    @Override
    public synchronized LoadResponse load(GroupId group, LoadRequest request) {
      LoadResponse.Builder response = LoadResponse.newBuilder();
      for (LoadWork work : request.getWorkList()) {
        loads++;
        List<byte[][]> commands = LocalImportExecutor.commands(work);
        Reply reply =
            commands.size() == 1 ? bare.execute(commands.getFirst()) : bare.transaction(commands);
        response.addOutcomes(LocalImportExecutor.writeOutcome(work, reply));
      }
      return response.build();
    }
  }
}
