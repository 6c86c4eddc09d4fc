package io.flotilla.statemachine.bytes;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Keys are binary but appear in messages that are read on terminals. */
class PrintableTest {
  @Test
  void keysAreEscapedAndTruncated() {
    assertThat(Printable.quoted(Ascii.bytes("a\"b\u0001\u00ff"))).isEqualTo("\"a\\\"b\\x01\\xff\"");
    assertThat(Printable.quoted(new byte[100])).endsWith("\"…");
  }
}
