package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A directory with copies of the repository's scripts, and stubs of the programs that they call.
 */
record StubCheckout(Path root) {
  /** Copies these files and directories of the repository. */
  void copy(String... names) throws IOException {
    for (String name : names) {
      try (Stream<Path> files = Files.walk(Script.ROOT.resolve(name))) {
        for (Path file : files.filter(Files::isRegularFile).toList()) {
          Path copy = root.resolve(Script.ROOT.relativize(file));
          Files.createDirectories(copy.getParent());
          Files.copy(file, copy, StandardCopyOption.COPY_ATTRIBUTES);
        }
      }
    }
  }

  void write(String name, String text) throws IOException {
    Path file = root.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }

  /** Creates a shell script. Those in the directory "path" replace the host's programs. */
  void stub(String name, String script) throws IOException {
    write(name, "#!/bin/sh\n" + script + "\n");
    assertThat(root.resolve(name).toFile().setExecutable(true)).isTrue();
  }

  Script run(Map<String, String> environment, String commandLine)
      throws IOException, InterruptedException {
    Map<String, String> whole = new HashMap<>(environment);
    whole.put("PATH", root.resolve("path") + ":" + System.getenv("PATH"));
    return Script.run(root, whole, "sh", "-c", commandLine);
  }
}
