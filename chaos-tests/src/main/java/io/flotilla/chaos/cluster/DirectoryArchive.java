package io.flotilla.chaos.cluster;

import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ArchivingGrpc;
import io.flotilla.proto.archiving.ArchivingGrpc.ArchivingBlockingStub;
import io.flotilla.proto.archiving.StartArchiveRequest;
import io.flotilla.proto.archiving.StopArchiveRequest;
import io.flotilla.proto.archiving.SyncArchiveRequest;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A cluster's archive in a directory. The methods that call the cluster return whether they
 * succeeded; {@link Cluster#lastFailure} has the reason.
 *
 * @param directory holds the archive, and is the working directory of the commands that read it
 * @param environment that of the nodes, so that those commands run the same build
 */
public record DirectoryArchive(Cluster cluster, Path directory, Map<String, String> environment) {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** Starts archiving, without waiting for the first base. */
  public boolean start(Duration baseEvery, Duration uploadEvery) {
    try {
      Files.createDirectories(directory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return call(stub ->
        stub.start(
            StartArchiveRequest.newBuilder()
                .setUrl(url())
                .setBaseEveryMillis(baseEvery.toMillis())
                .setUploadEveryMillis(uploadEvery.toMillis())
                .build()));
  }

  public boolean sync() {
    return call(stub -> stub.sync(SyncArchiveRequest.getDefaultInstance()));
  }

  public boolean stop() {
    return call(stub -> stub.stop(StopArchiveRequest.getDefaultInstance()));
  }

  /** Runs {@code flotilla archive COMMAND URL} with further arguments. */
  public Launcher.Result read(String command, List<String> arguments) {
    return Launcher.run(
        directory,
        environment,
        Stream.concat(Stream.of("archive", command, url()), arguments.stream())
            .toArray(String[]::new));
  }

  private String url() {
    return directory.toAbsolutePath().resolve("store").toString();
  }

  private boolean call(Function<ArchivingBlockingStub, ArchiveStatus> call) {
    return cluster
        .tryCall(
            TIMEOUT,
            admin ->
                call.apply(
                    ArchivingGrpc.newBlockingStub(admin.getChannel())
                        .withDeadline(admin.getCallOptions().getDeadline())))
        .isPresent();
  }
}
