package io.flotilla.cli.command;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.TerminalText;
import io.flotilla.proto.admin.ImportUsersRequest;
import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.proto.admin.UnmatchedRules;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code flotilla acl}. */
@Command(name = "acl", description = "Import ACL users from Redis.")
public final class AclCommand {
  /** {@code flotilla acl import}. */
  @Command(
      name = "import",
      description =
          "Import users from a Redis ACL file or saved ACL LIST output. Users not in the"
              + " file are unchanged. Exits with 10 if it has skipped a user.")
  public static final class Import extends ClusterCommand {
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    /** Enough for ten thousand users with long rules. */
    private static final int MAX_FILE_BYTES = 8 << 20;

    @Parameters(
        index = "0",
        paramLabel = "FILE",
        description = "ACL file to import, for example users.acl.")
    private String file = "";

    @Option(
        names = "--replace-authentication",
        description =
            "In a cluster that requires a password, also import users that need none, and the"
                + " file's passwords of the default user.")
    private boolean replaceAuthentication;

    public Import(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ImportUsersRequest request =
          ImportUsersRequest.newBuilder()
              .setFile(ByteString.copyFrom(read()))
              .setReplaceAuthentication(replaceAuthentication)
              .build();
      try (AdminSession session = connection.open(context, TIMEOUT)) {
        ImportUsersResponse response = session.change(s -> s.importUsers(request));
        ViewCommands.show(context, output, response, p -> summary(response));
        return (response.getSkippedUsersCount() > 0 ? ExitCode.ITEMS_SKIPPED : ExitCode.OK)
            .number();
      }
    }

    static String summary(ImportUsersResponse response) {
      String skipped =
          response.getSkippedUsersCount() == 0
              ? ""
              : "Not imported, because they would bypass or replace the cluster's password: "
                  + TerminalText.line(String.join(", ", response.getSkippedUsersList()))
                  + ".\nGive their clients that password, or repeat with --replace-authentication.\n";
      if (response.getUsersCount() == 0) {
        return skipped.isEmpty() ? "No users found in the file.\n" : skipped;
      }
      StringBuilder text = new StringBuilder("Users imported and active on all nodes: ");
      text.append(TerminalText.line(String.join(", ", response.getUsersList()))).append(".\n");
      if (response.getUnmatchedRulesCount() > 0) {
        text.append(
            """
            These rules name commands or categories that Flotilla does not have. They are stored,
            but have no effect. Check them for misspellings:
            """);
      }
      for (UnmatchedRules each : response.getUnmatchedRulesList()) {
        String line = each.getUser() + ": " + String.join(" ", each.getRulesList());
        text.append("  ").append(TerminalText.line(line)).append('\n');
      }
      return text.append(skipped).toString();
    }

    private byte[] read() {
      try (InputStream in = Files.newInputStream(context.workingDirectory().resolve(file))) {
        byte[] bytes = in.readNBytes(MAX_FILE_BYTES + 1);
        if (bytes.length > MAX_FILE_BYTES) {
          throw new CliException(
              ExitCode.USAGE, "bad-file", file + " is too large for an ACL file (limit: 8 MiB).");
        }
        return bytes;
      } catch (IOException | InvalidPathException e) {
        throw new CliException(
            ExitCode.USAGE,
            "bad-file",
            "Cannot read " + file + ". Check that the file exists and is readable.",
            e);
      }
    }
  }
}
