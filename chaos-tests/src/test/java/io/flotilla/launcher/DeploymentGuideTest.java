package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.testing.launch.Processes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Types the first commands of docs/deployment.md. Its hosts are loopback addresses, and its archive
 * is a directory. The package's scenarios test the script that installs a node.
 */
@Tag("cluster")
@EnabledOnOs(OS.LINUX)
final class DeploymentGuideTest {
  /** A copy keeps a node's files apart from those that the CLI reads. */
  private static final String PRELUDE =
      """
      set -e
      flotilla() { "$LAUNCHER" "$@"; }
      scp() { cp -r "$2" .; }
      ssh() {
        [[ $2 == "sudo $1/install"* && -x $1/install ]]
        FLOTILLA_SET_NODE_DIRECTORY=$PWD/$1/data "$LAUNCHER" node --config "$1/node.yaml" &>"$1.log" &
        echo $! >>pids
      }
      """;

  private static final String OF_HOSTS = "memory,disk,fsync,open-files,mappings";

  /** Differs between concurrent test runs. */
  private final String network = "127.77." + ProcessHandle.current().pid() % 250 + ".";

  @TempDir private Path scratch = Path.of("");

  @AfterEach
  void killNodes() throws IOException {
    Path pids = scratch.resolve("pids");
    if (Files.exists(pids)) {
      Processes.kill(
          Files.readAllLines(pids).stream()
              .flatMap(pid -> ProcessHandle.of(Long.parseLong(pid)).stream())
              .toList());
    }
  }

  @Test
  void threeCommandsPassTheCheckAndThreeMoreAddAHost() throws Exception {
    assumeTrue(run("type -P redis-cli").exitCode() == 0, "redis-cli is not installed");
    List<String> blocks =
        Pattern.compile("(?ms)^```sh\n(.*?)^```$")
            .matcher(Files.readString(Script.ROOT.resolve("docs/deployment.md")))
            .results()
            .map(block -> block.group(1))
            .toList();
    Files.createDirectory(scratch.resolve("archive"));
    assertThat(blocks.get(0)).hasLineCount(3);
    assertThat(blocks.get(2)).hasLineCount(3);

    assertThat(succeed(blocks.get(0))).contains("initialized with 3 nodes, and archiving is on");
    await().untilAsserted(() -> assertThat(succeed(blocks.get(1))).endsWith("OK\n"));
    succeed(blocks.get(2));

    await().untilAsserted(() -> assertThat(succeed(blocks.get(1))).endsWith("OK\n"));
    assertThat(succeed("flotilla nodes --dir cluster")).contains("n4");
    assertThat(succeed("flotilla console --dir cluster")).startsWith("https://" + network);
    assertThat(Files.readAllLines(scratch.resolve("pids"))).as("no node was restarted").hasSize(4);
  }

  private String succeed(String commands) throws IOException, InterruptedException {
    Script result = run(commands);
    assertThat(result.exitCode()).as(commands + result.out() + result.err()).isZero();
    return result.out();
  }

  private Script run(String commands) throws IOException, InterruptedException {
    String local =
        commands
            .replace("10.0.0.", network)
            .replaceAll("s3://\\S+", "\\$PWD/archive")
            .replace("flotilla check", "flotilla check --strict --skip " + OF_HOSTS);
    Map<String, String> environment =
        Map.of("LAUNCHER", Script.ROOT.resolve("bin/flotilla").toString());
    return Script.run(
        scratch,
        environment,
        "bash",
        "-c",
        "unset FLOTILLA_{DIR,TOKEN,ENDPOINTS}\n" + PRELUDE + local);
  }
}
