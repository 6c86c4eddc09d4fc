package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.LoadRunner;
import io.flotilla.bench.load.RedisBenchmark;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.TestPorts;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.IntSupplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Measures TLS overhead. Flotilla also encrypts traffic between nodes, which a single redis-server
 * does not have.
 */
@Command(
    name = "tls",
    description =
        "Compare SET and GET with and without TLS, on Flotilla and redis-server"
            + " (appendfsync always).")
final class TlsBenchmark implements Callable<Integer> {
  private static final int KEYS = 20_000;
  private static final List<Load> LOADS =
      List.of(
          new Load(Load.Kind.SET, 50, 1, KEYS),
          new Load(Load.Kind.SET, 50, 16, KEYS),
          new Load(Load.Kind.GET, 50, 1, KEYS),
          new Load(Load.Kind.GET, 50, 16, KEYS));

  @Mixin private Options options = new Options();

  @Override
  public Integer call() {
    Report report = new Report("tls", Map.of("rounds", Integer.toString(options.rounds())));
    report.flag("seconds per measurement", round().toMillis() / 1e3);
    report.flag("seconds of warm-up", warmUp().toSeconds());
    try (Workspace workspace = new Workspace()) {
      Path files = workspace.directory("tls");
      String openssl =
          "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=bench -keyout key -out crt";
      Subprocesses.run(Duration.ofMinutes(1), files, List.of(openssl.split(" ", -1)));
      run(workspace, files.resolve("crt").toString(), files.resolve("key").toString(), report);
    }
    report.write(options.results());
    return 0;
  }

  private void run(Workspace workspace, String certificate, String key, Report report) {
    // Also accept plaintext clients, so that the benchmark's control requests work unchanged.
    Map<String, String> settings =
        Map.of(
            "FLOTILLA_SET_TLS_CERTIFICATE_FILE",
            certificate,
            "FLOTILLA_SET_TLS_KEY_FILE",
            key,
            "FLOTILLA_SET_TLS_CA_FILE",
            certificate,
            "FLOTILLA_SET_TLS_CLIENTS",
            "accepted",
            "FLOTILLA_SET_TLS_NODES",
            "used");
    int redisPort = TestPorts.one();
    String redisOptions =
        "--save  --appendonly yes --appendfsync always --tls-auth-clients no --tls-port %s --tls-cert-file %s --tls-key-file %s"
            .formatted(redisPort, certificate, key);
    try (RedisTarget redis = RedisTarget.standalone(workspace, "redis-aof", redisOptions);
        FlotillaTarget plain = FlotillaTarget.start(workspace, 1);
        FlotillaTarget encrypted = FlotillaTarget.startWith(workspace, 1, plain.name(), settings)) {
      plain.awaitHealthy();
      encrypted.awaitHealthy();
      Target overTls = new OverTls(encrypted, encrypted::port, certificate);
      LoadRunner runner = new LoadRunner();
      LoadRunner.fill(redis, KEYS);
      for (Target jvm : List.of(plain, overTls)) {
        LoadRunner.fill(jvm, KEYS);
        runner.warmUp(jvm, LOADS, warmUp());
      }
      compare(
          runner,
          List.of(plain, overTls, redis, new OverTls(redis, () -> redisPort, certificate)),
          report);
    }
  }

  /** {@code targets} holds pairs: plaintext, then TLS. */
  private void compare(LoadRunner runner, List<Target> targets, Report report) {
    List<List<String>> table = new ArrayList<>();
    table.add(
        List.of("load", "flotilla", "with TLS", "ratio", "redis-server", "with TLS", "ratio"));
    for (Load load : LOADS) {
      List<String> row = new ArrayList<>(List.of(load.toString()));
      for (int i = 0; i < targets.size(); i += 2) {
        row.addAll(cells(runner, load, targets.get(i), targets.get(i + 1), report));
      }
      table.add(row);
    }
    Report.print(table);
  }

  private List<String> cells(
      LoadRunner runner, Load load, Target plain, Target overTls, Report report) {
    List<Double> plainRates = new ArrayList<>();
    List<Double> tlsRates = new ArrayList<>();
    for (int i = 0; i < options.rounds(); i++) {
      double rate = runner.measure(plain, load, round()).perSecond();
      plainRates.add(rate);
      tlsRates.add(rateWithoutHandshakes(overTls, load, (long) (rate * round().toMillis() / 1000)));
    }
    double without = Report.median(plainRates);
    double with = Report.median(tlsRates);
    report
        .row()
        .put("target", plain.name())
        .put("load", load.toString())
        .put("per_second", without)
        .put("tls_per_second", with);
    return List.of(Report.rate(without), Report.rate(with), Report.ratio(with / without));
  }

  /**
   * redis-benchmark includes handshakes in its timing, which would dominate a short round, so this
   * subtracts the time of a minimal run.
   */
  private static double rateWithoutHandshakes(Target target, Load load, long requests) {
    long minRequests = (long) load.clients() * load.pipeline();
    double handshakeSeconds =
        minRequests / RedisBenchmark.run(target, load, minRequests).perSecond();
    double seconds =
        (minRequests + requests)
            / RedisBenchmark.run(target, load, minRequests + requests).perSecond();
    // On a busy host the minimal run can take longer than the full one.
    return requests / (seconds > handshakeSeconds ? seconds - handshakeSeconds : seconds);
  }

  private Duration round() {
    return options.measureOr(Duration.ofMillis(options.quick() ? 300 : 1500));
  }

  private Duration warmUp() {
    return options.warmUpOr(Duration.ofSeconds(options.quick() ? 1 : 18));
  }

  /** A view of a server that is loaded over TLS. */
  private record OverTls(Target server, IntSupplier tlsPort, String caFile) implements Target {
    @Override
    public List<String> connectionOptions() {
      return List.of("-p", Integer.toString(tlsPort.getAsInt()), "--tls", "--cacert", caFile);
    }

    @Override
    public String name() {
      return server.name() + "-tls";
    }

    @Override
    public String description() {
      return server.description() + ", TLS";
    }

    @Override
    public int port() {
      return server.port();
    }

    @Override
    public int leaders() {
      return server.leaders();
    }

    @Override
    public List<ProcessHandle> processes() {
      return server.processes();
    }

    @Override
    public void close() {
      server.close();
    }
  }
}
