package io.flotilla.node.config;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.Charset;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class TextFileTest {
  @ParameterizedTest
  @ValueSource(strings = {"", "a", "abc", "größe\r\n"})
  void textIsTheSameInEveryEncoding(String text) throws IOException {
    assertThat(TextFile.text(text.getBytes(UTF_8))).isEqualTo(text);
    for (String name : new String[] {"UTF-8", "UTF-16LE", "UTF-16BE"}) {
      byte[] withBom = ("\ufeff" + text).getBytes(Charset.forName(name));
      assertThat(TextFile.text(withBom)).as(name).isEqualTo(text);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"a\nb\nü", "a\r\n\r\ncafé\r\nü\r\n"})
  void errorNamesTheFirstInvalidLine(String text) {
    assertThatThrownBy(() -> TextFile.text(text.getBytes(ISO_8859_1)))
        .hasMessage("line 3 is not valid UTF-8: save the file as UTF-8");
  }
}
