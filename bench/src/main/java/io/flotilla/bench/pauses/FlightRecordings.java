package io.flotilla.bench.pauses;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.Subprocesses;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordedFrame;
import jdk.jfr.consumer.RecordedStackTrace;
import jdk.jfr.consumer.RecordingFile;
import org.jspecify.annotations.Nullable;

/** JFR recordings of running nodes. They need only the JDK's events, so any release can be read. */
public final class FlightRecordings {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Duration SAMPLE_PERIOD = Duration.ofMillis(10);
  private static final String NAME = "name=pauses";
  private static final List<String> SETTINGS =
      List.of(
          "+jdk.GCPhasePause#enabled=true",
          "+jdk.GCPhaseConcurrent#enabled=true",
          "+jdk.SafepointBegin#enabled=true",
          "+jdk.ExecuteVMOperation#enabled=true",
          "+jdk.Compilation#enabled=true",
          "+jdk.Compilation#threshold=1ms",
          "+jdk.FileForce#enabled=true",
          "+jdk.FileForce#threshold=1ms",
          "+jdk.FileWrite#enabled=true",
          "+jdk.FileWrite#threshold=1ms",
          "+jdk.FileRead#enabled=true",
          "+jdk.FileRead#threshold=1ms",
          "+jdk.ExecutionSample#enabled=true",
          "+jdk.ExecutionSample#period=" + SAMPLE_PERIOD.toMillis() + "ms");

  private final List<ProcessHandle> nodes;

  /** Starts recording. */
  public FlightRecordings(List<ProcessHandle> nodes) {
    this.nodes = List.copyOf(nodes);
    List<String> start = new ArrayList<>(List.of("JFR.start", NAME, "settings=none", "maxsize=1g"));
    start.addAll(SETTINGS);
    nodes.forEach(node -> jcmd(node, start));
  }

  /** Ends the recordings, saves them in a directory, and returns their events. */
  public Timeline stop(Path directory) {
    Timeline timeline = new Timeline();
    for (ProcessHandle node : nodes) {
      Path file = directory.resolve("tail-" + node.pid() + ".jfr").toAbsolutePath();
      jcmd(node, List.of("JFR.stop", NAME, "filename=\"" + file + "\""));
      read(file, timeline);
    }
    return timeline;
  }

  private static void jcmd(ProcessHandle node, List<String> arguments) {
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    Subprocesses.run(
        TIMEOUT,
        Path.of("."),
        Stream.concat(Stream.of(jcmd, Long.toString(node.pid())), arguments.stream()).toList());
  }

  private static void read(Path file, Timeline timeline) {
    Instant origin = Instant.now();
    long originNanos = System.nanoTime();
    try (RecordingFile events = new RecordingFile(file)) {
      while (events.hasMoreEvents()) {
        RecordedEvent event = events.readEvent();
        Cause cause = causeOf(event);
        if (cause != null) {
          long start = originNanos + Duration.between(origin, event.getStartTime()).toNanos();
          long margin = event.getDuration().isZero() ? SAMPLE_PERIOD.toNanos() / 2 : 0;
          timeline.add(cause, start - margin, start + event.getDuration().toNanos() + margin);
        }
      }
    } catch (IOException e) {
      throw new BenchException("cannot read " + file + ": " + e, e);
    }
  }

  private static @Nullable Cause causeOf(RecordedEvent event) {
    return switch (event.getEventType().getName()) {
      case "jdk.GCPhasePause" -> Cause.COLLECTION;
      case "jdk.GCPhaseConcurrent" -> Cause.CONCURRENT_MARKING;
      case "jdk.SafepointBegin" -> Cause.SAFEPOINT;
      case "jdk.ExecuteVMOperation" -> event.getBoolean("safepoint") ? Cause.SAFEPOINT : null;
      case "jdk.Compilation" -> Cause.COMPILATION;
      case "jdk.FileForce", "jdk.FileWrite" -> {
        Cause task = taskOf(event.getStackTrace());
        yield task == null ? Cause.FSYNC : task;
      }
      default -> taskOf(event.getStackTrace());
    };
  }

  private static @Nullable Cause taskOf(@Nullable RecordedStackTrace stack) {
    for (RecordedFrame frame : stack == null ? List.<RecordedFrame>of() : stack.getFrames()) {
      String type = frame.getMethod().getType().getName();
      if (type.endsWith("$FinalizeLogSegment") || type.endsWith("$StartLogSegment")) {
        return Cause.LOG_ROLL;
      } else if (type.endsWith(".ShardSnapshotStream") || type.endsWith(".SnapshotFiles")) {
        return Cause.SNAPSHOT;
      } else if (type.endsWith("Scrub") || type.endsWith(".StorageScrubber")) {
        return Cause.SCRUB;
      } else if (type.startsWith("io.flotilla.") && type.contains("Digest")) {
        return Cause.CONSISTENCY_CHECK;
      }
    }
    return null;
  }
}
