package io.flotilla.cli.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ChangeParserTest {
  private final List<String> events = new ArrayList<>();
  private final List<Boolean> copiedWrites = new ArrayList<>();

  private final ChangeListener listener =
      new ChangeListener() {
        @Override
        public boolean copies(int database) {
          return database != 9;
        }

        @Override
        public void otherDatabaseWritten(int database) {
          events.add("other " + database);
        }

        @Override
        public void keyChanged(int database, ByteString key) {
          events.add(database + ":" + key.toStringUtf8());
        }

        @Override
        public void databaseFlushed(int database) {
          events.add("flushed " + database);
        }

        @Override
        public void unknownKeysChanged(String cause) {
          events.add("scan");
        }

        @Override
        public void definitionsChanged() {
          events.add("definitions");
        }

        @Override
        public void multiSlotWrite(int database, String command) {
          events.add("slots " + command);
        }
      };

  private List<String> parse(String... commands) throws IOException {
    StringBuilder stream =
        new StringBuilder("*2\n*6\n+mset\n:-3\n*0\n:1\n:-1\n:2\n*6\n+del\n:-2\n*0\n:1\n:-1\n:1\n");
    for (String command : commands) {
      List<String> arguments = List.of(command.split(" ", -1));
      stream.append("*" + arguments.size() + "\r\n");
      arguments.forEach(each -> stream.append("$" + each.length() + "\r\n" + each + "\r\n"));
    }
    RespReader in =
        new RespReader(new ByteArrayInputStream(stream.toString().getBytes(ISO_8859_1)));
    ChangeParser parser =
        new ChangeParser(
            in,
            new CommandKeys(in.reply(0)),
            command -> command.subList(1, command.size()),
            listener,
            2);
    while (in.consumedBytes() < stream.length()) {
      copiedWrites.add(parser.next());
    }
    return events;
  }

  @Test
  void onlyDroppingAnIndexNeedsAScan() throws IOException {
    assertThat(
            parse(
                "FT._CREATEIFNX i SCHEMA f TAG",
                "FT.ALTER i SCHEMA ADD g TAG",
                "_FT._DROPINDEXIFX i DD",
                "FT.SUGDEL key"))
        .containsExactly("definitions", "definitions", "scan", "2:key");
  }

  @Test
  void onlyWritesToCopiedDatabasesCount() throws IOException {
    assertThat(parse("MSET a 1", "SELECT 9", "DEL expired", "MSET b 1", "MOVE b 2"))
        .containsExactly("2:a", "9:expired", "9:b", "other 9", "2:b", "9:b", "other 9");
    assertThat(copiedWrites).containsExactly(true, false, false, false, true);
  }

  @Test
  void followsKeysAcrossDatabases() throws IOException {
    assertThat(
            parse(
                "MOVE a 1",
                "SELECT 4",
                "COPY {db} db REPLACE db 5",
                "PUBLISH a b",
                "FLUSHDB",
                "FUNCTION FLUSH"))
        .containsExactly("1:a", "2:a", "5:db", "flushed 4", "definitions");
  }

  @Test
  void requestsScanWhenKeysCannotBeKnown() throws IOException {
    String huge = "x".repeat(RedisConnection.MAX_STRING_BYTES + 1);
    assertThat(parse("NEW a", "KEYLESS", "EVAL script 1 a", "NEW " + huge + " a", "MSET b " + huge))
        .containsExactly("2:a", "scan", "scan", "scan", "2:b");
  }

  @Test
  void expirationsDoNotMakeTransactionsMultiSlot() throws IOException {
    assertThat(
            parse(
                "MSET a 1 b 2",
                "MULTI",
                "DEL b",
                "DEL a",
                "EXEC",
                "MULTI",
                "MSET a 1 {a}x 2",
                "EXEC",
                "MULTI",
                "DEL a",
                "MSET b 1",
                "EXEC"))
        .filteredOn(event -> event.startsWith("slots"))
        .containsExactly("slots MSET", "slots MULTI or a script");
  }
}
