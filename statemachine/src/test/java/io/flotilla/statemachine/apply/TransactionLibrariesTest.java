package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class TransactionLibrariesTest {
  private static final String NOT_FOUND = "-ERR Function not found";

  private final PlainShard shard = new PlainShard();

  @BeforeEach
  void store() {
    shard.apply(new LogEntry.Raise(0, FeatureLevel.NODE_COMMANDS_IN_ENTRY));
    shard.apply(new LogEntry.Libraries(0, 1, List.of(ByteString.copyFromUtf8(library("l", 1)))));
  }

  @Test
  void changeLastsUntilTheEndOfItsTransaction() {
    assertThat(callAfter(1, "RESTORE", dump("l"), "REPLACE")).isEqualTo("2");
    assertThat(callAfter(1, "RESTORE", dump("other"), "FLUSH")).isEqualTo("2");
    assertThat(callAfter(1, "FLUSH", "ASYNC")).isEqualTo(NOT_FOUND);
    shard.exec(0, "FUNCTION DELETE l");

    assertThat(shard.run(0, "FCALL f 0")).isEqualTo("1");
  }

  @Test
  void invalidChangeHasNoEffect() {
    assertThat(
            List.of(
                callAfter(1, "FLUSH", "x"),
                callAfter(1, "LOAD", ""),
                callAfter(1, "LOAD", "#!lua"),
                callAfter(1, "LOAD", "x", library("l", 2)),
                callAfter(1, "LOAD", "REPLACE", library("other", 2)),
                callAfter(1, "LOAD", "REPLACE", library("l", 2) + " repeat until false"),
                callAfter(1, "RESTORE", "x", "FLUSH"),
                callAfter(1, "RESTORE", dump("l")),
                callAfter(1, "RESTORE", dump("l"), "x"),
                callAfter(1, "RESTORE", dump("l".repeat(129)), "FLUSH")))
        .containsOnly("1");
  }

  @Test
  void payloadNeedsNoChecksumFromLevel6() {
    String payload = dump("l");
    String unchecked =
        payload.substring(0, payload.length() - Long.BYTES) + "\0".repeat(Long.BYTES);
    shard.apply(new LogEntry.Raise(0, FeatureLevel.OPTIONAL_CHECKSUMS - 1));
    assertThat(callAfter(1, "RESTORE", unchecked, "FLUSH")).isEqualTo("1");
    shard.raised();
    assertThat(callAfter(1, "RESTORE", unchecked, "FLUSH")).isEqualTo("2");
  }

  @Test
  void callIsChargedForTheChanges() {
    assertThat(callAfter(300, "LOAD", "REPLACE", library("l", 2))).contains("command-max-steps");
  }

  private String callAfter(int times, String... change) {
    byte[][] argv =
        Stream.concat(Stream.of("FUNCTION"), Stream.of(change))
            .map(Ascii::bytes)
            .toArray(byte[][]::new);
    List<byte[][]> commands = new ArrayList<>(Collections.nCopies(times, argv));
    commands.add(Notation.arguments("FCALL f 0"));
    Reply reply = shard.batch(new BatchItem.Transaction(List.of(), commands))[0];
    return PlainShard.shown(((Reply.Array) reply).elements().getLast());
  }

  private static String library(String name, int result) {
    return "#!lua name=%s\nredis.register_function('f', function() return %d end)"
        .formatted(name, result);
  }

  private static String dump(String name) {
    return Ascii.text(DumpPayload.ofLibraries(List.of(Ascii.bytes(library(name, 2)))));
  }
}
