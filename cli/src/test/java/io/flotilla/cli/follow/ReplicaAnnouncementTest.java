package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.migration.ReplicaAnnouncement;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ReplicaAnnouncementTest {
  @ParameterizedTest
  @ValueSource(strings = {"", "10.0.0.1", "flotilla", "flotilla.example.com", "flotilla-0.redis"})
  void ownHostSurvivesTheLabels(String host) {
    String labeled =
        ReplicaAnnouncement.parse(host)
            .with(ReplicaAnnouncement.STANDBY, List.of("search", "bf"))
            .toString();
    ReplicaAnnouncement parsed = ReplicaAnnouncement.parse(labeled);

    assertThat(parsed).isEqualTo(new ReplicaAnnouncement("standby", List.of("bf"), host));
    assertThat(parsed.with("", List.of())).hasToString(host);
  }
}
