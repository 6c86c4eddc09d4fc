package io.flotilla.statemachine.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The logged steps must stay readable, and nodes of two releases exchange the others. */
final class StepCodecTest {
  private static final ShardId HOME = new ShardId("ab".repeat(20));
  private static final ShardId OTHER = new ShardId("cd".repeat(20));
  private static final TransactionId ID = new TransactionId(HOME, 4, 5);
  private static final DatabaseKey KEY = new DatabaseKey(2, Ascii.bytes("k"));
  private static final Operation.Call CALL =
      new Operation.Call(
          2,
          7,
          true,
          new byte[][] {Ascii.bytes("DEL"), KEY.key()},
          List.of(new Operation.Event(NotificationClass.GENERIC, "del")));

  private static String hex(byte[][] argv) {
    return Stream.of(argv)
        .skip(1)
        .map(HexFormat.of()::formatHex)
        .collect(Collectors.joining(" "))
        .replace(HOME.hex(), "<home>")
        .replace(OTHER.hex(), "<other>");
  }

  private static void assertEncoding(TransactionStep step, String expected) {
    byte[][] argv = StepCodec.encode(step);
    assertThat(hex(argv)).isEqualTo(expected);
    assertThat(StepCodec.kindOf(argv)).isEqualTo(step.kind());
    assertThat(hex(StepCodec.encode(StepCodec.decode(argv)))).isEqualTo(expected);
  }

  @Test
  void stepsKeepTheirEncoding() {
    Effects effects = Effects.of(List.of(CALL));
    String call = "03020000000000000007020344454c016b010747454e455249430364656c";
    assertEncoding(
        new TransactionStep.Lock(
            ID,
            List.of(KEY),
            List.of(new BatchItem.Watched(KEY.key(), -2, 2)),
            false,
            true,
            false,
            true),
        "00<home>04050a0102016b0102016b03");
    assertEncoding(
        new TransactionStep.Decide(ID, Effects.NONE, new TreeMap<>(Map.of(OTHER, effects))),
        "01<home>040501<other>  " + call);
    assertEncoding(new TransactionStep.Commit(ID, effects), "02<home>0405 " + call);
    assertEncoding(
        new TransactionStep.Commit(ID, effects, Dependencies.NONE, true),
        "02<home>0405 " + call + " ");
    Dependencies after = Dependencies.on(OTHER, 9).and(Dependencies.on(HOME, 128));
    assertEncoding(
        new TransactionStep.Decide(ID, Effects.NONE, new TreeMap<>(), after),
        "01<home>040500<home>8001<other>09 ");
    assertEncoding(
        new TransactionStep.Commit(ID, Effects.NONE, after), "02<home>0405<home>8001<other>09 ");
    assertEncoding(new TransactionStep.Forget(List.of(), after), "0500<home>8001<other>09");
    assertEncoding(new TransactionStep.Abort(ID), "03<home>0405");
    assertEncoding(new TransactionStep.Resolve(ID, OTHER), "04<home>0405<other>");
    assertEncoding(new TransactionStep.Forget(List.of(ID)), "0501<home>0405");
    assertEncoding(
        new TransactionStep.Await(DataType.LIST, List.of(KEY), List.of(0L)),
        "06046c6973740102016b010000000000000000");
    assertEncoding(
        new TransactionStep.Evaluate(
            ID,
            1,
            true,
            9,
            List.of(
                CALL,
                new Operation.Version(KEY),
                new Operation.StreamPosition(KEY),
                new Operation.Source("f", true),
                new Operation.Environment(6, 7))),
        "0701<home>04050101090500" + call + "0102016b0202016b03016601040607");
    assertEncoding(new TransactionStep.KeepAlive(List.of(ID)), "0801<home>0405");
  }

  @Test
  void noCommandTableHasTheNameOfSteps() {
    assertThat(
            new CommandTable(CommandGroups.ALL)
                .find(StepCodec.encode(new TransactionStep.Abort(ID))))
        .isNull();
  }
}
