package io.flotilla.node.archive.recovery;

import io.flotilla.proto.recovery.RecoveryRequest;
import io.flotilla.proto.text.RecoveryProtocol;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.Objects;

/** The process that reads an archive for the CLI: see {@link RecoveryProtocol}. */
public final class RecoveryMain {
  private RecoveryMain() {}

  /** Runs the request on standard input. Its outcome is the last event. */
  public static void run(String version) {
    RecoveryRequest request;
    try {
      request = Objects.requireNonNull(RecoveryRequest.parseDelimitedFrom(System.in), "no request");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    Thread.ofPlatform().daemon().name("await-cli").start(() -> exitWithCli(request));
    GarbageLimit garbage = new GarbageLimit();
    RecoveryTasks.run(
        request,
        version,
        event -> {
          System.out.println(RecoveryProtocol.encode(event));
          garbage.enforce(); // Progress is reported several times a second.
        });
  }

  /** A CLI that is killed can neither stop this process nor delete its snapshots. */
  private static void exitWithCli(RecoveryRequest request) {
    try {
      System.in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      System.err.println("flotilla: lost the connection to the CLI: " + e);
    }
    File[] snapshots =
        request.getWorkDirectory().isEmpty()
            ? null
            : new File(request.getWorkDirectory())
                .listFiles((directory, name) -> name.endsWith(Recovery.SNAPSHOT_SUFFIX));
    for (File snapshot : snapshots == null ? new File[0] : snapshots) {
      snapshot.delete();
    }
    Runtime.getRuntime().halt(1);
  }
}
