package io.flotilla.statemachine.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * The snapshot encodings of module types must stay readable, and their commands must keep producing
 * the same state. {@code -Dgolden.write=true} writes the file; never change a released line.
 */
final class ModuleGoldenTest {
  private static final Path FILE =
      Path.of("src/test/resources/golden/snapshot/modules-level-4.hex");
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final SipHash HASH = new SipHash(5, 6);

  /** Commands that build the key {@code k}. */
  private static final List<String> SAMPLES =
      List.of(
          "JSON.SET k $ {\"a\":[0,-1,300,18446744073709551615,1.5,true,false,null],\"s\":\"\\u00e9\",\"o\":{}}",
          "JSON.SET k $ {\"a\":[0.1,2.5]} FPHA FP16",
          "BF.RESERVE k 0.01 2; BF.MADD k a b c",
          "CF.RESERVE k 4; CF.INSERT k ITEMS a b c d e f; CF.DEL k b",
          "CMS.INITBYDIM k 4 2; CMS.INCRBY k a 1 b 300",
          "TOPK.RESERVE k 2 2 2 0.9; TOPK.ADD k a a b c c c d",
          "TDIGEST.CREATE k COMPRESSION 1; TDIGEST.ADD k 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18");

  @Test
  void commandsProduceGoldenBytes() throws IOException {
    List<String> lines = new ArrayList<>();
    for (String sample : SAMPLES) {
      lines.add(encoded(build(sample)));
    }
    if (Boolean.getBoolean("golden.write")) {
      Files.write(FILE, lines);
    }

    assertThat(lines).containsExactlyElementsOf(Files.readAllLines(FILE));
  }

  @Test
  void goldenBytesCoverEveryTypeAndAreStillReadable() throws IOException {
    List<ModuleType> types = new ArrayList<>();
    for (String line : Files.readAllLines(FILE)) {
      ByteSource source = new ByteSource(HexFormat.of().parseHex(line));
      ModuleValue value = (ModuleValue) ValueCodec.decode(source, HASH);
      source.end();
      assertThat(encoded(value)).isEqualTo(line);
      types.add(value.moduleType());
    }

    assertThat(types).hasSameElementsAs(ModuleTypes.ALL);
  }

  private static Value build(String commands) throws IOException {
    BareMachine machine = new BareMachine(TABLE, /* featureLevel= */ 4);
    for (String line : commands.split("; ", -1)) {
      byte[][] argv = Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
      assertThat(machine.execute(argv)).as(line).isNotInstanceOf(Reply.Error.class);
    }
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    machine.machine().beginSnapshot(snapshot::writeBytes);
    while (machine.machine().hasWork()) {
      machine.machine().step(Integer.MAX_VALUE);
    }
    List<Value> values = new ArrayList<>();
    new ChunkReader(new ByteArrayInputStream(snapshot.toByteArray()))
        .readKeys(header ->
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
            });
    return values.getFirst();
  }

  private static String encoded(Value value) {
    ByteSink sink = new ByteSink(64);
    ValueCodec.encode(value, sink);
    return HexFormat.of().formatHex(sink.toByteArray());
  }
}
