package io.flotilla.cli.rdb;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.ImportCheckpoint;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Base64;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * File that records the progress of an import. It is replaced atomically as the cluster
 * acknowledges more data.
 *
 * <pre>
 *   {"about": …, "offset": bytes of the dump loaded so far, "state": an ImportCheckpoint message, in base64}
 * </pre>
 */
public final class ImportCheckpointFile {
  private final Path path;

  public ImportCheckpointFile(Path path) {
    this.path = path;
  }

  public Path path() {
    return path;
  }

  boolean exists() {
    return Files.exists(path);
  }

  /** Returns the saved checkpoint, or null if the file does not exist. */
  public @Nullable ImportCheckpoint read() {
    if (!exists()) {
      return null;
    }
    try {
      JsonNode json = new ObjectMapper().readTree(Files.readString(path));
      return ImportCheckpoint.parseFrom(
          Base64.getDecoder().decode(json.path("state").asString("")));
    } catch (JacksonException | IllegalArgumentException e) {
      throw invalidCheckpoint(e);
    } catch (com.google.protobuf.InvalidProtocolBufferException e) {
      throw invalidCheckpoint(e);
    } catch (IOException e) {
      throw DumpFile.unreadable(path, e);
    }
  }

  private CliException invalidCheckpoint(Exception e) {
    return new CliException(
        ExitCode.LOCAL_FAILURE,
        "checkpoint",
        path
            + " is not a valid import checkpoint. Delete it, or choose another file with"
            + " --checkpoint.",
        e);
  }

  /** Checks that the file is writable, so that an import fails now rather than hours later. */
  public void prepare() {
    try {
      probe();
    } catch (IOException e) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "checkpoint",
          "Cannot write the import checkpoint "
              + path
              + ". Choose a writable location with --checkpoint PATH.",
          e);
    }
  }

  /** Throws if the file cannot be replaced. */
  void probe() throws IOException {
    Path probe = path.resolveSibling(path.getFileName() + ".new");
    Files.deleteIfExists(probe);
    Files.createFile(probe);
    Files.delete(probe);
  }

  public void write(ImportCheckpoint checkpoint) {
    ObjectNode json = JsonNodeFactory.instance.objectNode();
    json.put("about", "where `flotilla import --resume` goes on");
    json.put("offset", checkpoint.getBegin().getFrom().getOffset());
    json.put("state", Base64.getEncoder().encodeToString(checkpoint.toByteArray()));
    Path temporary = path.resolveSibling(path.getFileName() + ".new");
    try {
      Files.writeString(temporary, json + "\n", StandardCharsets.UTF_8);
      Files.move(
          temporary, path, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    } catch (IOException e) {
      throw DumpFile.unreadable(path, e);
    }
  }

  public void remove() {
    try {
      Files.deleteIfExists(path);
    } catch (IOException e) {
      throw DumpFile.unreadable(path, e);
    }
  }
}
