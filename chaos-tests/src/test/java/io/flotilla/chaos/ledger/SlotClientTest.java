package io.flotilla.chaos.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how the client classifies replies. A wrong "failed" would cause a false alarm. */
final class SlotClientTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "MOVED 3999 127.0.0.1:6381             | MOVED",
        "CLUSTERDOWN Hash slot not served      | RETRYABLE",
        "TRYAGAIN the slot is moving           | RETRYABLE",
        "TRYAGAIN overloaded: the queue is full | RETRYABLE",
        "MISCONF The disk is nearly full       | RETRYABLE",
        "TIMEOUT outcome unknown               | UNKNOWN",
        "ERR unknown command                   | FINAL_REPLY",
        "WRONGTYPE Operation against a key     | FINAL_REPLY",
      })
  void errorCategoriesMatchArchitecture(String error, ErrorCategory category) {
    assertThat(ErrorCategory.of(error)).isEqualTo(category);
  }

  @Test
  void slotsMatchRedis() {
    assertThat(SlotClient.slotOf("123456789")).isEqualTo(0x31C3);
    assertThat(SlotClient.slotOf("foo")).isEqualTo(12_182);
    assertThat(SlotClient.slotOf("{foo}.bar")).isEqualTo(12_182);
  }

  @Test
  void redirectAddressIsParsed() {
    assertThat(SlotClient.addressIn("MOVED 3999 127.0.0.1:6381").getPort()).isEqualTo(6381);
  }
}
