package io.flotilla.cli.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.SequenceInputStream;
import java.net.ProtocolException;
import java.util.List;
import org.junit.jupiter.api.Test;

final class RespReaderTest {
  private static RespReader reader(String first, String second) {
    return new RespReader(
        new SequenceInputStream(
            new ByteArrayInputStream(first.getBytes(ISO_8859_1)),
            new ByteArrayInputStream(second.getBytes(ISO_8859_1))));
  }

  @Test
  void rdbEndsExactlyWhereverTheReadsAreSplit() throws IOException {
    String mark = "ab".repeat(19) + "cd";
    for (String rdb :
        List.of("\n\n$EOF:" + mark + "\r\nREDIS" + "ab".repeat(25) + mark, "\n$5\r\nREDIS")) {
      String stream = rdb + "*1\r\n$4\r\nPING\r\n";
      for (int split = 1; split < stream.length(); split++) {
        RespReader in = reader(stream.substring(0, split), stream.substring(split));
        in.skipRdb();
        assertThat(in.consumedBytes()).isEqualTo(rdb.length());
        assertThat(in.reply(4).at(0).text()).isEqualTo("PING");
        assertThat(in.consumedBytes()).isEqualTo(stream.length());
      }
    }
  }

  @Test
  void stringOverTheLimitIsSkipped() throws IOException {
    RespReader in = reader("$200000\r\n" + "x".repeat(200_000), "\r\n:7\r\n");
    assertThat(in.reply(199_999)).isEqualTo(RedisReply.of(RedisReply.Type.SKIPPED, "200000"));
    assertThat(in.reply(0).number()).isEqualTo(7);
  }

  @Test
  void otherProtocolsAreRejected() {
    for (String text :
        List.of(
            "HTTP/1.1 400 Bad Request\r\n", "$x\r\n", "*1\r\n".repeat(100), "+".repeat(100_000))) {
      assertThatThrownBy(() -> reader(text, "").reply(10)).isInstanceOf(ProtocolException.class);
    }
  }

  @Test
  void readsCommandsThatCrossTheEndOfTheWritersBuffer() throws IOException {
    for (int size = (32 << 10) - 40; size <= (32 << 10) + 1; size++) {
      List<ByteString> command = RedisConnection.arguments("x".repeat(size), "", "last");
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      RespWriter out = new RespWriter(bytes);
      out.command(command);
      out.flush();
      assertThat(reader(bytes.toString(ISO_8859_1), "").reply(size).elements())
          .map(RedisReply::bytes)
          .isEqualTo(command);
    }
  }
}
