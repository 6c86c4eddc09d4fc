package io.flotilla.cli.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.cli.client.HostPort;
import java.util.List;
import org.junit.jupiter.api.Test;

final class RedisUrlTest {
  @Test
  void parsesAddressesAndCredentials() {
    assertThat(RedisUrl.parse(" REDIS://my_redis/0\r"))
        .isEqualTo(new RedisUrl(new HostPort("my_redis", 6379), false, "", ""));
    assertThat(RedisUrl.parse("rediss://ada:p@s:s/+%25@[::1]:7000/"))
        .isEqualTo(new RedisUrl(new HostPort("::1", 7000), true, "ada", "p@s:s/+%"))
        .hasToString("rediss://[::1]:7000");
    assertThat(RedisUrl.parse("redis://secret@host").password()).isEqualTo("secret");
  }

  @Test
  void errorsDoNotRepeatThePassword() {
    for (String url :
        List.of(
            "http://:secret@host",
            "redis://:secret%@host",
            "redis://:secret@host:99999",
            "redis://:secret@host/2",
            "redis://user:secret",
            "redis://host?password=secret")) {
      assertThatThrownBy(() -> RedisUrl.parse(url))
          .hasMessageStartingWith("Invalid source URL")
          .hasMessageNotContaining("secret")
          .hasNoCause();
    }
  }
}
