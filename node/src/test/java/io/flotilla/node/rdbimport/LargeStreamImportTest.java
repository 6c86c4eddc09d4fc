package io.flotilla.node.rdbimport;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.ChunkReader;
import io.flotilla.statemachine.snapshot.Digest;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A large stream that is loaded with RESTORE APPEND must equal one that is loaded with XADD. */
final class LargeStreamImportTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final int ENTRIES = 8_000;
  private static final byte[] FILE = file(source());
  private static final List<String> EXPECTED = source().describe();

  /** What happens at one call to the leader. */
  enum Fault {
    NO_LEADER,
    LEADER_DIES_BEFORE_COMMIT,
    LEADER_DIES_AFTER_COMMIT,
    TEMPORARY_KEY_IS_EVICTED
  }

  @Test
  void bothFeatureLevelsBuildTheSameStream() throws IOException {
    Shard byXadd = new Shard().load(FeatureLevel.RESTORE_APPEND - 1);
    Shard byAppend = new Shard().load(FeatureLevel.RESTORE_APPEND);

    assertThat(byXadd.count("RESTORE")).isZero();
    assertThat(byXadd.count("XADD")).isEqualTo(ENTRIES);
    assertThat(byAppend.count("RESTORE")).isBetween(3, 10);
    assertThat(byAppend.count("XADD")).as("only the oversized entry").isEqualTo(1);
    assertThat(byAppend.digest()).isEqualTo(byXadd.digest());
    assertThat(byAppend.describe()).isEqualTo(byXadd.describe()).isEqualTo(EXPECTED);
  }

  @ParameterizedTest
  @EnumSource(Fault.class)
  void streamIsCompleteAfterFaultAtAnyCall(Fault fault) throws IOException {
    int calls = new Shard().load(FeatureLevel.RESTORE_APPEND).calls;
    for (int call = 0; call < calls; call++) {
      Shard shard = new Shard();
      shard.fault = fault;
      shard.faultyCall = call;

      shard.load(FeatureLevel.RESTORE_APPEND);

      assertThat(shard.describe()).as("call %d", call).isEqualTo(EXPECTED);
    }
  }

  @Test
  void shardThatLagsBehindTheFeatureLevelGetsXadd() throws IOException {
    Shard shard = new Shard();
    shard.knowsAppend = false;

    shard.load(FeatureLevel.RESTORE_APPEND);

    assertThat(shard.count("RESTORE")).isEqualTo(1);
    assertThat(shard.describe()).isEqualTo(EXPECTED);
  }

  @Test
  void payloadOverTheSmallestBudgetFallsBackToXadd() throws IOException {
    Shard source = new Shard();
    source.call("XADD s 1-0 field " + "v".repeat(200_000)); // creates the temporary key by XADD
    for (int i = 2; i <= ENTRIES; i++) {
      source.call("XADD s " + i + "-0 " + "f".repeat(1_000) + " 1");
    }
    Shard shard = new Shard();
    shard.file = file(source);
    shard.machine.settings(Map.of("stream-node-max-entries", "1")); // repeats the field names
    shard.machine.reset();
    shard.machine.budget(new EntryBudget(1 << 30, 1 << 20, 1 << 20, EntryBudget.DEFAULT_STEPS));

    shard.load(FeatureLevel.RESTORE_APPEND);

    assertThat(shard.count("RESTORE")).isEqualTo(1);
    assertThat(shard.call("EXISTS " + shard.appendedKey)).isEqualTo(Reply.ZERO);
    assertThat(shard.call("XLEN s")).isEqualTo(Reply.integer(ENTRIES));
    assertThat(shard.describe().getFirst()).isEqualTo(source.describe().getFirst());
  }

  @Test
  void producersAndReleasedEntriesAreImportedIfTheFeatureLevelHasThem() throws IOException {
    Shard source = source();
    source.call("XCFGSET s IDMP-MAXSIZE 2000");
    for (int i = 0; i < 2000; i++) {
      source.call("XADD s IDMP p" + i % 2 + " m" + i / 4 * 4 + i % 3 + " * f 1");
    }
    source.call("XDEL s " + source.machine.machine().replicatedTimeMillis() + "-0");
    source.call("XNACK s group FATAL IDS 2 3-0 2-0");
    Shard current = new Shard();
    Shard previous = new Shard();
    current.file = file(source);
    previous.file = current.file;

    current.load(FeatureLevel.REDIS_8);
    previous.load(FeatureLevel.REDIS_8 - 1);

    assertThat(current.count("XNACK")).isEqualTo(2);
    assertThat(file(current)).as("the dump").isEqualTo(current.file);
    assertThat(previous.count("XNACK") + previous.count("RESTORE")).isZero();
    assertThat(previous.count("XCLAIM")).isEqualTo(20);
  }

  @Test
  void emptyStreamWithLargeProducerStateIsImported() throws IOException {
    Shard source = new Shard();
    for (int i = 0; i < 100; i++) {
      source.call("XADD s MAXLEN 0 IDMP p " + "m".repeat(20_000) + i + " * f 1");
    }
    source.call("XGROUP CREATE s group 0");
    Shard shard = new Shard();
    shard.file = file(source);

    shard.load(FeatureLevel.REDIS_8);

    assertThat(shard.count("XSETID")).as("the stream was split").isEqualTo(1);
    assertThat(file(shard)).as("the dump").isEqualTo(shard.file);
  }

  /** Entries with changing fields and sizes, one that is too large for a payload, and a group. */
  private static Shard source() {
    Shard source = new Shard();
    for (int i = 1; i <= ENTRIES; i++) {
      String value = "v".repeat(i == ENTRIES / 2 ? 200_000 : i % 240);
      String more = i % 7 == 0 ? " 12 -" + i : i % 11 == 0 ? " other " + i : "";
      source.call("XADD s " + (1 + i / 3) + "-" + i % 3 + " field " + value + " n " + i + more);
    }
    source.call("XGROUP CREATE s group 0");
    source.call("XREADGROUP GROUP group me COUNT 20 STREAMS s >");
    return source;
  }

  private static byte[] file(Shard source) {
    byte[] payload = ((Reply.Bulk) source.call("DUMP s")).bytes();
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    file.writeBytes(Ascii.bytes("REDIS0010"));
    file.writeBytes(new byte[] {payload[0], 1, 's'});
    file.write(payload, 1, payload.length - 11);
    file.write(255);
    file.writeBytes(new byte[8]);
    return file.toByteArray();
  }

  /** One shard, with at most one fault. */
  private static final class Shard implements ShardLeaders {
    private final BareMachine machine = new BareMachine(TABLE);
    private final List<String> received = new ArrayList<>();
    private Fault fault = Fault.NO_LEADER;
    private int faultyCall = -1;
    private boolean knowsAppend = true;
    private byte[] file = FILE;
    private String appendedKey = "";
    private int calls;

    Shard() {
      machine.verifyReads(false);
    }

    Shard load(int featureLevel) throws IOException {
      ClusterView view =
          new ClusterView.Builder()
              .clusterId("c")
              .featureLevel(featureLevel)
              .shard(
                  new ClusterView.Shard(
                      new ShardId("ab".repeat(20)),
                      1,
                      new GroupId(new UUID(7, 7)),
                      List.of(new NodeId("ab".repeat(20))),
                      null,
                      null,
                      1,
                      List.of(new ClusterView.SlotRange(0, ClusterView.SLOTS - 1))))
              .build();
      ImportBegin begin =
          ImportBegin.newBuilder().setExisting(ImportExisting.IMPORT_EXISTING_REPLACE).build();
      try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
        new RdbImport(begin, this, () -> view, 1 << 20, () -> 0, executor, progress -> {})
            .run(new ByteArrayInputStream(file));
      }
      return this;
    }

    @Override
    public synchronized LoadResponse load(GroupId group, LoadRequest request) {
      LoadOutcome outcome = calls++ == faultyCall ? fail(request) : execute(request);
      return LoadResponse.newBuilder().addOutcomes(outcome).build();
    }

    private LoadOutcome fail(LoadRequest request) {
      return switch (fault) {
        case NO_LEADER ->
            LocalImportExecutor.writeOutcome(request.getWork(0), new Failure.NotReady("no leader"));
        case LEADER_DIES_BEFORE_COMMIT ->
            LocalImportExecutor.writeOutcome(request.getWork(0), new Failure.Unknown("no reply"));
        case LEADER_DIES_AFTER_COMMIT -> {
          execute(request);
          yield LocalImportExecutor.writeOutcome(
              request.getWork(0), new Failure.Unknown("no reply"));
        }
        case TEMPORARY_KEY_IS_EVICTED -> {
          call("FLUSHALL");
          yield execute(request);
        }
      };
    }

    private LoadOutcome execute(LoadRequest request) {
      List<byte[][]> commands =
          request.getWork(0).getCommandsList().stream()
              .map(command ->
                  command.getArgumentsList().stream()
                      .map(ByteString::toByteArray)
                      .toArray(byte[][]::new))
              .toList();
      for (byte[][] command : commands) {
        received.add(Ascii.text(command[0]));
        if (received.getLast().equals("RESTORE")) {
          appendedKey = Ascii.text(command[1]);
          if (!knowsAppend) {
            command[command.length - 1] = Ascii.bytes("UNKNOWN");
          }
        }
      }
      return LocalImportExecutor.writeOutcome(request.getWork(0), machine.transaction(commands));
    }

    int count(String command) {
      return Collections.frequency(received, command);
    }

    Reply call(String line) {
      return machine.execute(
          Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new));
    }

    /** Returns the digest that replicas compare, without the log indexes at which keys changed. */
    String digest() throws IOException {
      ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
      machine.machine().beginSnapshot(snapshot::writeBytes);
      while (machine.machine().hasWork()) {
        machine.machine().step(Integer.MAX_VALUE);
      }
      Digest digest = new Digest();
      new ChunkReader(new ByteArrayInputStream(snapshot.toByteArray()))
          .readKeys(header ->
              new ChunkReader.KeyConsumer() {
                @Override
                public SipHash hash() {
                  return new SipHash(0, 0);
                }

                @Override
                public void key(
                    int database, byte[] key, Value value, long expiresAtMillis, long version) {
                  digest.key(key, value, expiresAtMillis, 0);
                }
              });
      assertThat(digest.hex()).isNotEqualTo(new Digest().hex());
      return digest.hex();
    }

    /**
     * Returns the checksum of the stream's dump, its size, and its blocks as trimming shows them.
     */
    List<String> describe() {
      byte[] dump = ((Reply.Bulk) call("DUMP s")).bytes();
      List<String> description = new ArrayList<>();
      description.add(HexFormat.of().formatHex(dump, dump.length - Long.BYTES, dump.length));
      description.add(call("PTTL s") + " " + call("MEMORY USAGE s"));
      for (int length = ENTRIES; length >= 0; length -= 10) {
        description.add(call("XTRIM s MAXLEN ~ " + length).toString());
      }
      return description;
    }
  }
}
