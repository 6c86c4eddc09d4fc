package io.flotilla.statemachine.transcripts;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code bin/record-transcripts}. */
@Command(
    name = "bin/record-transcripts",
    description =
        "Writes the replies of a real redis-server into the transcripts. Replies marked @ours, or"
            + " @since a later version, come from Flotilla's state machine.",
    mixinStandardHelpOptions = true)
public final class RecordTranscripts implements Callable<Integer> {
  private static final int USAGE = 64;
  private static final int UNAVAILABLE = 69;

  @Parameters(
      paramLabel = "TEXT",
      arity = "0..1",
      description = "Only files whose path contains this, such as lists/push. Default: all.")
  private String filter = "";

  private RecordTranscripts() {}

  public static void main(String[] arguments) {
    System.exit(new CommandLine(new RecordTranscripts()).execute(arguments));
  }

  @Override
  public Integer call() throws IOException {
    List<Path> files = TranscriptFiles.forRealRedis(filter);
    if (files.isEmpty()) {
      System.err.println("record-transcripts: no transcript's path contains " + filter);
      return USAGE;
    }
    if (!RealRedis.isInstalled()) {
      System.err.println("record-transcripts: redis-server is not installed");
      return UNAVAILABLE;
    }
    CommandTable table = new CommandTable(CommandGroups.ALL);
    int changed = 0;
    try (RealRedis redis = RealRedis.start();
        ServerSubject resp2 = redis.session(2);
        ServerSubject resp3 = redis.session(3)) {
      Transcript.CheckFilter checkFilter = Transcript.CheckFilter.realRedis(redis.version());
      for (Path file : files) {
        Transcript recorded =
            Transcript.of(Transcript.read(file).recorded(resp2, resp3, checkFilter));
        String text =
            recorded.rewritten(
                recorded.results(new BareMachine(table)),
                (exchange, index) -> !checkFilter.isChecked(exchange));
        if (!text.equals(Files.readString(file))) {
          Files.writeString(file, text);
          System.out.println("Changed " + TranscriptFiles.DIRECTORY.relativize(file));
          changed++;
        }
      }
    }
    System.out.println(changed + " of " + files.size() + " transcripts changed");
    return 0;
  }
}
