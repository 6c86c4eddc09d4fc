package io.flotilla.statemachine.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/**
 * The log entry format is permanent. Checks golden bytes for every entry type, and a clear
 * rejection of invalid input.
 */
class EntryCodecTest {
  private static final NodeId NODE = new NodeId("00112233445566778899aabbccddeeff00112233");

  private static byte[][] argv(String... args) {
    byte[][] argv = new byte[args.length][];
    for (int i = 0; i < argv.length; i++) {
      argv[i] = Ascii.bytes(args[i]);
    }
    return argv;
  }

  /**
   * If one of these fails, an old log can no longer be read: add a kind or a version, never change
   * these.
   */
  @Test
  void goldenBytesOfEveryKind() {
    golden(
        new LogEntry.Batch(new BatchId(NODE, 1, 2), 3, List.of())
            .with(
                new RecordedReplies(
                    4,
                    List.of(
                        new RecordedReplies.Recorded(
                            5, Reply.array(Reply.integer(6), Reply.bulk("a")))))),
        "0617"
            + "0000000000000004"
            + "0000000000000005"
            + "0702030c040161"
            + "01"
            + NODE.hex()
            + "0000000000000001020300");
    golden(
        new LogEntry.Batch(
            new BatchId(NODE, 0x0102030405060708L, 300),
            1_700_000_000_000L,
            List.of(
                new BatchItem.Single(argv("SET", "k", "v")),
                new BatchItem.Transaction(
                    List.of(
                        new BatchItem.Watched(Ascii.bytes("w"), 77),
                        new BatchItem.Watched(Ascii.bytes("x"), 0)),
                    List.of(argv("GET", "w"), argv("INCR", "w"))))),
        "01"
            + "00112233445566778899aabbccddeeff00112233"
            + "0102030405060708"
            + "ac02"
            + "80d095ffbc31"
            + "02"
            + "06035345540"
            + "16b0176"
            + "0502"
            + "01779a01"
            + "017800"
            + "02"
            + "03474554"
            + "0177"
            + "02"
            + "04494e4352"
            + "0177");
    golden(new LogEntry.Advance(5), "0208051200");
    golden(
        new LogEntry.Sweep(
            5, List.of(new DatabaseKey(Ascii.bytes("ab")), new DatabaseKey(Ascii.bytes("c")))),
        "0208051a07" + "0a026162" + "0a0163");
    golden(
        new LogEntry.Sweep(
            5, List.of(new DatabaseKey(Ascii.bytes("ab")), new DatabaseKey(15, Ascii.bytes("c")))),
        "0208051a0b" + "0a026162" + "0a0163" + "1202000f");
    golden(
        new LogEntry.Evict(5, List.of(new BatchItem.Watched(Ascii.bytes("ab"), 7, 2))),
        "020805520a" + "0a026162" + "120107" + "1a0102");
    golden(
        new LogEntry.Genesis(5, new SipHash(1, 2)),
        "0208052212" + "090100000000000000" + "110200000000000000");
    golden(
        new LogEntry.Own(5, List.of(new LogEntry.SlotRange(0, 5460, 9))),
        "0208052a07" + "0a05" + "10d42a" + "1809");
    golden(
        new LogEntry.Evict(5, List.of(new BatchItem.Watched(Ascii.bytes("ab"), 7))),
        "0208055207" + "0a026162" + "120107");
    golden(new LogEntry.Check(5, 3), "02080532020803");
    golden(
        new LogEntry.Settle(
            5, 2, new TreeMap<>(Map.of("hash-max-listpack-entries", "64", "a", "b"))),
        "0208053a2b0802"
            + "12060a01611201"
            + "62"
            + "121f"
            + "0a19"
            + HexFormat.of().formatHex(Ascii.bytes("hash-max-listpack-entries"))
            + "12023634");
    golden(new LogEntry.Scripts(5, List.of(ByteString.copyFromUtf8("a"))), "020805f201030a0161");
    golden(new LogEntry.Archived(5, 7, true, 3), "020805c20206080710011806");
    golden(new LogEntry.ResetClock(5, 7), "0208059203020807");
    golden(new LogEntry.Raise(5, 1), "02080542020801");
    golden(
        new LogEntry.Move(
            5,
            MoveStep.newBuilder()
                .setNumber(7)
                .setFinish(MoveStep.Finish.newBuilder().setEpoch(3))
                .build()),
        "0208056206" + "0807" + "2a020803");
    golden(
        new LogEntry.Chunk(5, 7, 1, ByteString.copyFromUtf8("ab")),
        "0208056a08" + "0807" + "1001" + "1a026162");
    golden(new LogEntry.Unpack(5, 7), "02080572020807");
  }

  private static void golden(LogEntry entry, String hex) {
    assertThat(EntryCodec.budgetOf(ByteBuffer.wrap(HexFormat.of().parseHex(hex))))
        .isEqualTo(entry instanceof LogEntry.Batch batch ? batch.budget() : null);
    assertThat(HexFormat.of().formatHex(EntryCodec.encode(entry))).as("%s", entry).isEqualTo(hex);
    LogEntry decoded = EntryCodec.decode(ByteBuffer.wrap(HexFormat.of().parseHex(hex)));
    assertThat(HexFormat.of().formatHex(EntryCodec.encode(decoded))).isEqualTo(hex);
    assertThat(decoded.timestampMillis()).isEqualTo(entry.timestampMillis());
  }

  /**
   * A decoder that guesses would let replicas diverge, and any other exception would look like a
   * bug.
   */
  @Property(tries = 3000)
  void corruptBytesDecodeOrThrowCorruptException(@ForAll long seed) {
    Random random = new Random(seed);
    byte[] bytes =
        EntryCodec.encode(
            new LogEntry.Batch(
                new BatchId(NODE, 1, 2),
                3,
                List.of(
                    new BatchItem.Single(argv("MSET", "a", "b", "c", "d")),
                    new BatchItem.Transaction(
                        List.of(new BatchItem.Watched(Ascii.bytes("w"), 1)),
                        List.<byte[][]>of(argv("GET", "k"))))));
    int flips = 1 + random.nextInt(3);
    for (int i = 0; i < flips; i++) {
      bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
    }
    byte[] input =
        random.nextInt(4) == 0
            ? java.util.Arrays.copyOf(bytes, random.nextInt(bytes.length))
            : bytes;
    try {
      EntryCodec.decode(ByteBuffer.wrap(input));
    } catch (CorruptException rejected) {
      assertThat(rejected).hasMessageMatching("(?s).+");
    }
  }

  @Test
  void unknownEntryKindIsRejected() {
    assertThatThrownBy(() -> EntryCodec.decode(ByteBuffer.wrap(new byte[] {9, 1})))
        .isInstanceOf(CorruptException.class)
        .hasMessageContaining("unknown kind 9");
    assertThatThrownBy(
            () -> EntryCodec.decode(ByteBuffer.wrap(HexFormat.of().parseHex("020805fa0100"))))
        .isInstanceOf(CorruptException.class)
        .hasMessageContaining("not supported");
  }

  /** A read in the leader's batch is not logged. */
  @Test
  void localReadsAreSkipped() {
    Command exists =
        new CommandTable(
                List.of(
                    new CommandGroup(
                        "test",
                        List.of(
                            CommandSpec.read("GET key", (context, arguments) -> Reply.NIL)
                                .summary("Reads.")
                                .group("test")))))
            .all()
            .get(0);
    BatchItem write = new BatchItem.Single(argv("DEL", "a"));
    LogEntry.Batch batch =
        new LogEntry.Batch(
            new BatchId(NODE, 1, 2),
            3,
            List.of(new BatchItem.LocalRead(exists, argv("GET", "a")), write));
    LogEntry decoded = EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(batch)));
    assertThat(((LogEntry.Batch) decoded).items()).hasSize(1);
  }
}
