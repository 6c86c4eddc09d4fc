package io.flotilla.statemachine.changes;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.coordinator.SimulatedShard;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A Redis replica, modeled by a shard whose clock stands before every write, so that it expires
 * nothing itself. It has another seed and other encoding limits than a master may have.
 */
public final class ModelReplica {

  private final SimulatedShard shard = SimulatedShard.standalone();
  private int selected;

  /** Decodes complete commands. */
  public static List<byte[][]> parse(ByteString stream) {
    List<byte[][]> commands = new ArrayList<>();
    for (ByteBuffer in = stream.asReadOnlyByteBuffer(); in.hasRemaining(); ) {
      byte[][] argv = new byte[header(in, '*')][];
      for (int i = 0; i < argv.length; i++) {
        argv[i] = new byte[header(in, '$')];
        assertThat(in.get(argv[i]).getShort()).isEqualTo((short) ('\r' << 8 | '\n'));
      }
      commands.add(argv);
    }
    return commands;
  }

  private static int header(ByteBuffer in, char type) {
    assertThat((char) in.get()).isEqualTo(type);
    int number = 0;
    for (byte digit = in.get(); digit != '\r'; digit = in.get()) {
      number = 10 * number + digit - '0';
    }
    assertThat((char) in.get()).isEqualTo('\n');
    return number;
  }

  /** The commands, each as its arguments with spaces between them. */
  public static List<String> lines(ByteString stream) {
    return parse(stream).stream()
        .map(argv -> String.join(" ", Arrays.stream(argv).map(Ascii::text).toList()))
        .toList();
  }

  /**
   * Applies complete commands and transactions, none of which may fail.
   *
   * @param whenVisible runs whenever a client of the replica could read
   */
  public void apply(List<byte[][]> commands, Runnable whenVisible) {
    boolean inMulti = false;
    for (byte[][] argv : commands) {
      String name = Ascii.text(argv[0]);
      if (name.equals("MULTI") || name.equals("EXEC")) {
        assertThat(inMulti).as("a transaction is open at %s", name).isEqualTo(name.equals("EXEC"));
        inMulti = !inMulti;
      } else if (name.equals("SELECT")) {
        selected = Integer.parseInt(Ascii.text(argv[1]));
      } else if (run(selected, argv) instanceof Reply.Error error) {
        throw new AssertionError("the replica rejects " + name + ": " + error.text());
      }
      if (!inMulti) {
        whenVisible.run();
      }
    }
    assertThat(inMulti).as("a transaction is open").isFalse();
  }

  public Reply run(int database, byte[][] argv) {
    return shard.run(database, new BatchItem.Single(argv));
  }
}
