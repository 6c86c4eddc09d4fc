package io.flotilla.chaos.clients;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs unmodified libraries that need search against three shards. Each has its own process and
 * dependencies, because they need different versions of Jedis, node-redis and redis-py.
 */
@Tag("cluster")
@Tag("soak")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class SearchLibrariesTest {
  private static final Path APPLICATIONS = Path.of("src/test/resources/search").toAbsolutePath();
  private static final Path JDK_TOOLS = Path.of(System.getProperty("java.home"), "bin");
  private static final String LANGCHAIN_CORE = "@langchain/core@1.5.1";

  private final ProcessCluster cluster = ProcessCluster.startStable(3, "--shards", "3", "--plain");

  @AfterAll
  void stop() {
    cluster.close();
  }

  @Test
  void nodeRedisSearchesAtBothPortsInBothProtocols(@TempDir Path directory) throws Exception {
    runWithNode(directory, "node-redis.mjs", NodeRedisTest.NODE_REDIS);
  }

  @Test
  void redisOmFindsHashesAndJson(@TempDir Path directory) throws Exception {
    runWithNode(directory, "redis-om.mjs", "redis-om@0.4.7");
  }

  @Test
  void langChainFindsSimilarDocuments(@TempDir Path directory) throws Exception {
    runWithNode(directory, "langchain.mjs", LANGCHAIN_CORE, "@langchain/redis@1.1.2");
  }

  @Test
  void langGraphResumesThreadsAndFindsMemories(@TempDir Path directory) throws Exception {
    runWithNode(
        directory,
        "langgraph.mjs",
        LANGCHAIN_CORE,
        "@langchain/langgraph@1.7.5",
        "@langchain/langgraph-checkpoint-redis@1.0.11");
  }

  @ParameterizedTest(name = "{1}")
  @CsvSource({
    "with_redis_py.py, redis-py=7.4.0",
    "with_redisvl.py, redisvl=0.16.0 redis-py=7.1",
    "with_redis_om.py, redis-om=0.3.5 pydantic=2.11"
  })
  void pythonLibraryFindsDocuments(String application, String packages, @TempDir Path directory)
      throws Exception {
    assertPasses(
        directory,
        installPython(directory, packages).toString(),
        APPLICATIONS.resolve(application).toString(),
        "redis://127.0.0.1:" + plainPort(),
        "redis://127.0.0.1:" + cluster.client(0).getPort());
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({"spring-ai, WithSpringAi", "langchain4j, WithLangChain4j"})
  void javaStoreFindsSimilarDocuments(String profile, String application, @TempDir Path directory)
      throws Exception {
    Files.copy(APPLICATIONS.resolve("libraries.xml"), directory.resolve("pom.xml"));
    run(
        directory,
        Launcher.root().resolve("mvnw").toString(),
        "-q",
        "-P" + profile,
        "dependency:copy-dependencies",
        "-DoutputDirectory=jars");
    run(
        directory,
        JDK_TOOLS.resolve("javac").toString(),
        "-proc:none",
        "-Xlint:all,-classfile,-path",
        "-Werror",
        "-cp",
        "jars/*",
        "-d",
        ".",
        APPLICATIONS.resolve(application + ".java").toString());
    assertPasses(
        directory,
        JDK_TOOLS.resolve("java").toString(),
        "-cp",
        ".:jars/*",
        application,
        Integer.toString(plainPort()));
  }

  private void runWithNode(Path directory, String application, String... packages)
      throws Exception {
    NodeJs.install(directory, packages);
    for (String file : List.of(application, "embeddings.mjs")) {
      Files.copy(APPLICATIONS.resolve(file), directory.resolve(file));
    }
    assertPasses(
        directory,
        "node",
        application,
        "redis://127.0.0.1:" + plainPort(),
        "redis://127.0.0.1:" + cluster.client(0).getPort());
  }

  /** Returns an interpreter that has these packages of conda-forge, or skips the test. */
  private static Path installPython(Path directory, String packages) throws Exception {
    Path output = directory.resolve("micromamba.out");
    List<String> command =
        List.of(
            ("micromamba create -qy -p ./python -c conda-forge python=3.13 " + packages)
                .split(" "));
    Process installer;
    try {
      installer = NodeJs.start(command, output);
    } catch (IOException missing) {
      installer = abort("micromamba is not installed");
    }
    try {
      assumeTrue(
          NodeJs.succeeds(installer),
          "micromamba cannot get " + packages + ": " + Files.readString(output));
    } finally {
      installer.destroyForcibly();
    }
    return directory.resolve("python/bin/python");
  }

  private int plainPort() {
    return cluster.client(0).getPort() + TestPorts.PLAIN_OFFSET;
  }

  private void assertPasses(Path directory, String... command) throws Exception {
    cluster.awaitSettled();
    cluster.run(() -> assertThat(run(directory, command)).endsWith("passed\n"));
  }

  /** Returns the output of a command, which must succeed. */
  private static String run(Path directory, String... command) throws Exception {
    Path output = directory.resolve("output");
    Process process = NodeJs.start(List.of(command), output);
    try {
      assertThat(NodeJs.succeeds(process)).as(Files.readString(output)).isTrue();
      return Files.readString(output);
    } finally {
      process.destroyForcibly();
    }
  }
}
