package io.flotilla.testing.s3;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.File;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** A SeaweedFS server on loopback ports, with one bucket and one user who cannot create others. */
public final class SeaweedProcess implements AutoCloseable {
  public static final String BUCKET = "archive";
  public static final String ACCESS_KEY = "FLOTILLATESTACCESSKEY";
  public static final String SECRET_KEY = "flotilla/test+secret/key";

  /** The reason for skipping a test. */
  public static final String NOT_INSTALLED = "SeaweedFS's weed is not on the PATH";

  private static final String HOST = "127.0.0.1";
  private static final List<String> SERVICES = List.of("master", "volume", "filer", "s3");
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  /** Each service has an HTTP port and then a gRPC port. */
  private final int firstPort = TestPorts.ranges(2 * SERVICES.size(), 0);

  private final Path log;
  private final Process process;

  /** Starts a server with its files in this directory, and waits until it stores objects. */
  public SeaweedProcess(Path directory) throws IOException {
    Files.writeString(
        Files.createDirectories(directory).resolve("s3.json"),
        """
        {"identities": [{"name": "flotilla", "actions": ["Read", "Write", "List"],
          "credentials": [{"accessKey": "%s", "secretKey": "%s"}]}]}
        """
            .formatted(ACCESS_KEY, SECRET_KEY));
    log = directory.resolve("seaweed.log");
    ProcessBuilder builder = new ProcessBuilder(command()).directory(directory.toFile());
    builder.environment().clear();
    builder.environment().putAll(Map.of("HOME", directory.toString(), "TMPDIR", "."));
    builder.environment().put("AWS_EC2_METADATA_DISABLED", "true");
    process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    await("filer", "POST", "/buckets/" + BUCKET + "/", HttpURLConnection.HTTP_CREATED);
    await("master", "GET", "/dir/assign?collection=" + BUCKET, HttpURLConnection.HTTP_OK);
    await("s3", "GET", "/" + BUCKET, HttpURLConnection.HTTP_FORBIDDEN);
  }

  public static boolean isInstalled() {
    return program().isPresent();
  }

  /** Returns the URL of an archive at a path that starts with the bucket. */
  public String url(String path) {
    return "s3://" + path + "?endpoint=http://" + HOST + ":" + port("s3");
  }

  /**
   * Returns variables that give a process these credentials, or none if they are empty, and that
   * override all other sources which it could inherit.
   */
  public static Map<String, String> environment(String accessKey, String secretKey) {
    Map<String, String> variables = new HashMap<>();
    System.getenv().keySet().stream()
        .filter(name -> name.startsWith("AWS_"))
        .forEach(name -> variables.put(name, ""));
    variables.put("AWS_EC2_METADATA_DISABLED", "true");
    variables.put("AWS_CONFIG_FILE", "/dev/null");
    variables.put("AWS_SHARED_CREDENTIALS_FILE", "/dev/null");
    variables.put("AWS_ACCESS_KEY_ID", accessKey);
    variables.put("AWS_SECRET_ACCESS_KEY", secretKey);
    variables.put("no_proxy", HOST);
    return variables;
  }

  private static Optional<Path> program() {
    return Stream.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1))
        .map(directory -> Path.of(directory, "weed").toAbsolutePath())
        .filter(Files::isExecutable)
        .findFirst();
  }

  private List<String> command() {
    List<String> command = new ArrayList<>(List.of(program().orElseThrow().toString(), "server"));
    Collections.addAll(command, "-dir=.", "-ip=" + HOST, "-ip.bind=" + HOST);
    Collections.addAll(command, "-master.telemetry=false", "-master.volumeSizeLimitMB=256");
    Collections.addAll(command, "-master.electionTimeout=200ms", "-master.peers=none");
    Collections.addAll(command, "-volume.max=32", "-volume.minFreeSpace=100MiB");
    Collections.addAll(command, "-filer", "-filer.localSocket=filer.sock");
    Collections.addAll(command, "-s3", "-s3.config=s3.json", "-s3.ip.bind=" + HOST);
    Collections.addAll(command, "-s3.port.iceberg=0", "-s3.localSocket=s3.sock");
    for (String service : SERVICES) {
      command.add("-" + service + ".port=" + port(service));
      command.add("-" + service + ".port.grpc=" + (port(service) + 1));
    }
    return command;
  }

  private int port(String service) {
    return firstPort + 2 * SERVICES.indexOf(service);
  }

  /** Repeats a request until it has this status. Kills the server on a timeout. */
  private void await(String service, String method, String path, int status) throws IOException {
    URI uri = URI.create("http://" + HOST + ":" + port(service) + path);
    long startNanos = System.nanoTime();
    String last;
    do {
      HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
      try {
        connection.setRequestMethod(method);
        connection.setReadTimeout((int) TestTimeouts.WAIT.toMillis());
        if (connection.getResponseCode() == status) {
          return;
        }
        last = "HTTP " + connection.getResponseCode();
      } catch (IOException e) {
        last = e.toString();
      } finally {
        connection.disconnect();
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    } while (process.isAlive() && System.nanoTime() - startNanos < TestTimeouts.WAIT.toNanos());
    close();
    throw new IOException("SeaweedFS did not serve " + uri + ": " + last + "; see " + log);
  }

  /** Kills the process and waits until it has exited. */
  @Override
  public void close() throws IOException {
    process.destroyForcibly().onExit().join();
    for (String service : SERVICES) {
      // No option moves these.
      Files.deleteIfExists(
          Path.of("/tmp", "seaweedfs-" + service + "-grpc-" + (port(service) + 1) + ".sock"));
    }
  }
}
