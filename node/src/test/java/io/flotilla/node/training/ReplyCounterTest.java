package io.flotilla.node.training;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ReplyCounterTest {
  @Test
  void repliesEndAtTheirLastByteWhereverTheyAreSplit() {
    byte[] replies =
        "+OK\r\n$-1\r\n*-1\r\n*4\r\n*0\r\n-ERR nested\r\n$0\r\n\r\n*1\r\n$12\r\n-not\r\n*9\r\nan\r\n"
            .getBytes(StandardCharsets.US_ASCII);
    for (int split = 0; split < replies.length; split++) {
      List<String> errors = new ArrayList<>();
      ReplyCounter counter = new ReplyCounter(errors::add);
      counter.expect(4);
      byte[] rest = Arrays.copyOfRange(replies, split, replies.length);

      assertThat(counter.consume(replies, split)).isFalse();
      assertThat(counter.consume(rest, rest.length)).isTrue();
      assertThat(errors).containsExactly("ERR nested");
    }
  }
}
