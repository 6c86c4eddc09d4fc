package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.follow.KeyName;
import io.flotilla.proto.follow.SourceValue;
import org.junit.jupiter.api.Test;

final class CuckooFiltersTest {
  private static final String CUCKOO = "07813016e5a289821404";
  private static final String BLOOM = "07813016e5a289bef804";

  @Test
  void keyIsTrackedWhileItHoldsCuckooFilter() {
    CuckooFilters filters = new CuckooFilters();
    filters.update(value("kept", CUCKOO));
    filters.update(value("bloom", BLOOM));
    filters.update(value("deleted", CUCKOO));
    filters.update(value("deleted", ""));

    assertThat(filters.keys()).containsExactly(value("kept", "").getKey());
  }

  private static SourceValue value(String name, String payloadHex) {
    return SourceValue.newBuilder()
        .setKey(KeyName.newBuilder().setName(ByteString.copyFromUtf8(name)))
        .setPayload(ByteString.fromHex(payloadHex))
        .build();
  }
}
