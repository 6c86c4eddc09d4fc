package io.flotilla.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.ImportUsersResponse;
import org.junit.jupiter.api.Test;

/** Tests the summary that {@code flotilla acl import} prints. */
final class AclCommandTest {
  @Test
  void summaryListsRulesThatMatchNothing() {
    ImportUsersResponse.Builder response = ImportUsersResponse.newBuilder().addUsers("ada");
    assertThat(AclCommand.Import.summary(response.build()))
        .isEqualTo("Users imported and active on all nodes: ada.\n");

    response.addUnmatchedRulesBuilder().setUser("ada").addRules("+@json").addRules("-flushal");

    assertThat(AclCommand.Import.summary(response.build()))
        .endsWith("Check them for misspellings:\n  ada: +@json -flushal\n");
  }
}
