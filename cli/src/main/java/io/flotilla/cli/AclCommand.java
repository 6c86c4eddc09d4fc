package io.flotilla.cli;

import com.google.protobuf.ByteString;
import io.flotilla.proto.admin.ImportUsersRequest;
import io.flotilla.proto.admin.ImportUsersResponse;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code flotilla acl}. */
@Command(name = "acl", description = "Brings users over from Redis.")
final class AclCommand {
  /** {@code flotilla acl import}. */
  @Command(
      name = "import",
      description =
          "Makes the users of a Redis ACL file, or of saved ACL LIST output; other users stay.")
  static final class Import extends ClusterCommand {
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    /** Ten thousand users of long lines. */
    private static final int MOST_BYTES = 8 << 20;

    @Parameters(index = "0", paramLabel = "FILE", description = "Such as users.acl.")
    private String file = "";

    Import(Context context) {
      super(context);
    }

    @Override
    public Integer call() {
      ImportUsersRequest request =
          ImportUsersRequest.newBuilder().setFile(ByteString.copyFrom(read())).build();
      try (AdminSession session = connection.open(context, TIMEOUT)) {
        ImportUsersResponse response = session.change(s -> s.importUsers(request));
        ViewCommands.show(
            context,
            output,
            response,
            p ->
                response.getUsersCount() == 0
                    ? "The file has no user.\n"
                    : "In force on all nodes: "
                        + String.join(", ", response.getUsersList())
                        + ".\n");
        return ExitCode.OK.number();
      }
    }

    private byte[] read() {
      try (InputStream in = Files.newInputStream(context.workingDirectory().resolve(file))) {
        byte[] bytes = in.readNBytes(MOST_BYTES + 1);
        if (bytes.length > MOST_BYTES) {
          throw new CliException(
              ExitCode.USAGE, "bad-file", file + " is too long for a file of users.");
        }
        return bytes;
      } catch (IOException | InvalidPathException e) {
        throw new CliException(
            ExitCode.USAGE, "bad-file", "There is no file " + file + " that can be read.", e);
      }
    }
  }
}
