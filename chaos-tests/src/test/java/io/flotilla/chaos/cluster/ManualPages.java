package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.regex.Pattern;

/** Reads the commands that the manual shows, so that tests can run them. */
public final class ManualPages {
  private static final Pattern COMMAND =
      Pattern.compile("(?m)^ +((?:bin/)?flotilla .*?)(?: +#.*)?$");

  private ManualPages() {}

  /** Returns the indented {@code flotilla} commands between this heading and the next. */
  public static List<String> commands(String page, String heading) throws IOException {
    String text = Files.readString(Launcher.root().resolve(page));
    assertThat(text).contains(heading + "\n");
    String section = text.substring(text.indexOf(heading + "\n")).split("\n#", 2)[0];
    return COMMAND.matcher(section).results().map(match -> match.group(1)).toList();
  }
}
