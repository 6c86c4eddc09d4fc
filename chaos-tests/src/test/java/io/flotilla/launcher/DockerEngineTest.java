package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * If no container engine is available, {@code bin/test} continues without it and prints the reason,
 * so that skipped tests are noticed. Stub scripts on the PATH simulate the host.
 */
final class DockerEngineTest {
  @TempDir Path scratch;

  /** Creates a stub that shadows the host's program of the same name. */
  private void stub(String program, String script) throws IOException {
    Path file = Files.createDirectories(scratch.resolve("bin")).resolve(program);
    Files.writeString(file, "#!/bin/sh\n" + script + "\n");
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }

  private Script up() throws Exception {
    return up("yes");
  }

  private Script up(String install) throws Exception {
    String script =
        """
        PATH='%s/bin':"$PATH"
        . '%s/bin/lib/apt.sh'
        . '%s/bin/lib/docker.sh'
        docker_engine_up && echo up || echo "down: $docker_engine_why"
        docker_engine_down
        """
            .formatted(scratch, Script.ROOT, Script.ROOT);
    return Script.run(scratch, Map.of("FLOTILLA_INSTALL", install), "bash", "-c", script);
  }

  @Test
  void runningEngineIsUsed() throws Exception {
    stub("docker", "exit 0");
    stub("dockerd", "touch '%s/started'".formatted(scratch));
    assertThat(up().out()).isEqualTo("up\n");
    assertThat(scratch.resolve("started")).doesNotExist();
  }

  @Test
  void nonRootUserGetsReason() throws Exception {
    stub("docker", "exit 1");
    stub("id", "echo 1000");
    assertThat(up().out()).startsWith("down: no Docker engine is running.");
  }

  @Test
  void rootInstallsAndStartsNothingUnlessAsked() throws Exception {
    stub("docker", "exit 1");
    stub("id", "echo 0");
    stub("apt-get", "touch '%s/changed'".formatted(scratch));
    stub("dockerd", "touch '%s/changed'".formatted(scratch));

    assertThat(up("no").out()).startsWith("down: ").contains("--install");
    assertThat(scratch.resolve("changed")).doesNotExist();
  }

  @Test
  void engineStartupErrorIsQuoted() throws Exception {
    stub("docker", "exit 1");
    stub("id", "echo 0");
    stub("apt-get", "exit 1");
    stub("dockerd", "echo 'first'; echo 'operation not permitted' >&2; exit 1");
    assertThat(up().out())
        .startsWith(
            "down: a Docker engine was started but does not respond: operation not permitted");
  }

  @Test
  void installFailureIsReported() throws Exception {
    stub("docker", "exit 1");
    stub("id", "echo 0");
    stub("apt-get", "exit 1");
    String script =
        """
        PATH='%s/bin'
        . '%s/bin/lib/apt.sh'
        . '%s/bin/lib/docker.sh'
        docker_engine_up && echo up || echo "down: $docker_engine_why"
        """
            .formatted(scratch, Script.ROOT, Script.ROOT);
    stub("timeout", "exit 1");
    assertThat(
            Script.run(scratch, Map.of("FLOTILLA_INSTALL", "yes"), "/bin/bash", "-c", script).out())
        .endsWith("down: docker.io cannot be installed.\n");
  }

  @Test
  void startedEngineIsStopped() throws Exception {
    stub("docker", "[ -e '%s/started' ]".formatted(scratch));
    stub("id", "echo 0");
    stub("apt-get", "exit 1");
    stub(
        "dockerd",
        "trap \"touch '%1$s/stopped'; exit\" TERM; touch '%1$s/started'; while :; do sleep 0.1; done"
            .formatted(scratch));
    assertThat(up().out()).endsWith("up\n");
    assertThat(scratch.resolve("stopped")).exists();
  }

  private String base() throws Exception {
    String script =
        """
        PATH='%s/bin':"$PATH"
        FLOTILLA_POD_IMAGE=a-base
        . '%s/bin/lib/apt.sh'
        . '%s/bin/lib/docker.sh'
        docker_base_up && echo up || echo "down: $docker_engine_why"
        """
            .formatted(scratch, Script.ROOT, Script.ROOT);
    return Script.run(scratch, Map.of(), "bash", "-c", script).out();
  }

  @Test
  void engineWithoutNetAdminIsRejected() throws Exception {
    stub("docker", "[ \"$1\" = run ] && echo 'first' && echo 'operation not permitted' && exit 1");
    assertThat(base())
        .isEqualTo(
            "down: Docker is running, but its containers cannot change firewall rules: operation not permitted\n");
  }

  @Test
  void probeUsesSameCapabilitiesAsTests() throws Exception {
    stub("docker", "echo \"$@\" > '%s/asked'".formatted(scratch));
    assertThat(base()).isEqualTo("up\n");
    assertThat(scratch.resolve("asked"))
        .hasContent("run --rm --cap-add NET_ADMIN a-base iptables -A INPUT -j ACCEPT");
  }
}
