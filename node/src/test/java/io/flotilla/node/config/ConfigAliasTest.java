package io.flotilla.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Configuration files and variables written for an earlier release keep working. */
final class ConfigAliasTest {
  private static final String OLD_VARIABLE = "FLOTILLA_SET_CLIENT_PARK_MILLIS";
  private static final String NEW_VARIABLE = "FLOTILLA_SET_CLIENT_LEADER_WAIT_MILLIS";

  private static NodeConfig parse(String text, Map<String, String> environment)
      throws ConfigException {
    return NodeConfig.parse(
        "test.yaml", "node: {name: n1, directory: /data}\n" + text, environment);
  }

  private static int leaderWait(String text, Map<String, String> environment)
      throws ConfigException {
    return parse(text, environment).of(ConfigKeys.CLIENT_LEADER_WAIT_MILLIS);
  }

  @ParameterizedTest
  @CsvSource({
    "client.park-millis, FLOTILLA_SET_CLIENT_PARK_MILLIS, client.leader-wait-millis, 77",
    "raft.spare-lag-millis, FLOTILLA_SET_RAFT_SPARE_LAG_MILLIS, raft.follower-batch-millis, 7",
    "check.every-minutes, FLOTILLA_SET_CHECK_EVERY_MINUTES, consistency-check.interval-minutes, 7",
    "raft.pass-entries, FLOTILLA_SET_RAFT_PASS_ENTRIES, raft.skip-entries,"
        + " 0b310000-0000-4000-8000-000000000001/7/12"
  })
  void releasedNameSetsRenamedKey(String alias, String variable, String name, String value)
      throws ConfigException {
    ConfigKey<?> key =
        ConfigKeys.all().stream().filter(k -> k.name().equals(name)).findFirst().orElseThrow();

    NodeConfig fromFile = parse(alias + ": " + value + "\n", Map.of());
    assertThat(fromFile.text(key)).isEqualTo(value);
    assertThat(fromFile.isSet(key)).isTrue();
    assertThat(parse("", Map.of(variable, value)).text(key)).isEqualTo(value);
  }

  @Test
  void variableOverridesFileUnderEitherName() throws ConfigException {
    assertThat(leaderWait("client: {park-millis: 1}", Map.of(NEW_VARIABLE, "2"))).isEqualTo(2);
    assertThat(leaderWait("client: {leader-wait-millis: 1}", Map.of(OLD_VARIABLE, "2")))
        .isEqualTo(2);
  }

  @Test
  void equalOrEmptyValueIsNoConflict() throws ConfigException {
    assertThat(leaderWait("client: {park-millis: 3, leader-wait-millis: 3}", Map.of()))
        .isEqualTo(3);
    assertThat(leaderWait("client: {park-millis: 3, leader-wait-millis: ~}", Map.of()))
        .isEqualTo(3);
    assertThat(leaderWait("client: {park-millis: ~, leader-wait-millis: 3}", Map.of()))
        .isEqualTo(3);
  }

  @Test
  void conflictingValuesAreRejected() {
    assertThatThrownBy(() -> parse("client: {park-millis: 1, leader-wait-millis: 2}", Map.of()))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining(
            "client.leader-wait-millis [2] conflicts with its alias client.park-millis [1]");
    assertThatThrownBy(() -> parse("", Map.of(OLD_VARIABLE, "1", NEW_VARIABLE, "2")))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining(NEW_VARIABLE + " [2] conflicts with its alias " + OLD_VARIABLE);
  }
}
