package io.flotilla.node.raft;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordingFile;

/** Records the fsyncs of this process with the JDK's flight recorder. */
final class RecordedFsyncs implements AutoCloseable {
  private final Recording recording = new Recording();

  RecordedFsyncs() {
    recording.enable("jdk.FileForce").withoutThreshold().withStackTrace();
    recording.start();
  }

  /** The paths that were fsynced during calls of the named method. */
  List<Path> within(String method) throws IOException {
    Path dump = Files.createTempFile("fsyncs", ".jfr");
    try {
      recording.dump(dump);
      return RecordingFile.readAllEvents(dump).stream()
          .filter(event -> isWithin(event, method))
          .map(event -> Path.of(event.getString("path")))
          .toList();
    } finally {
      Files.delete(dump);
    }
  }

  private static boolean isWithin(RecordedEvent event, String method) {
    return event.getStackTrace() != null
        && event.getStackTrace().getFrames().stream()
            .anyMatch(frame -> frame.getMethod().getName().equals(method));
  }

  @Override
  public void close() {
    recording.close();
  }
}
