package io.flotilla.bench;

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

/** What TLS costs. Flotilla's is between nodes too, which the one redis-server has no need of. */
@Command(
    name = "tls",
    description =
        "SET and GET with and without TLS, beside redis-server (AOF always) with and without.")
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
    Report report =
        new Report(
            "tls",
            Map.of(
                "rounds",
                Integer.toString(options.rounds()),
                "milliseconds per measurement",
                Long.toString(round().toMillis())));
    try (Workspace workspace = new Workspace()) {
      Path files = workspace.directory("tls");
      String openssl =
          "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=bench -keyout key -out crt";
      Commands.run(Duration.ofMinutes(1), files, List.of(openssl.split(" ", -1)));
      run(workspace, files.resolve("crt").toString(), files.resolve("key").toString(), report);
    }
    report.write(options.results());
    return 0;
  }

  private void run(Workspace workspace, String certificate, String key, Report report) {
    // Plain callers are taken too: the benchmark's own questions stay as they are.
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
    try (RedisTarget redis = RedisTarget.alone(workspace, "redis-aof", redisOptions);
        FlotillaTarget plain = FlotillaTarget.start(workspace, 1);
        FlotillaTarget encrypted = FlotillaTarget.startWith(workspace, 1, plain.name(), settings)) {
      plain.awaitHealthy();
      encrypted.awaitHealthy();
      Target overTls = new OverTls(encrypted, encrypted::port, certificate);
      Meter meter = new Meter();
      Meter.fill(redis, KEYS);
      for (Target jvm : List.of(plain, overTls)) {
        Meter.fill(jvm, KEYS);
        meter.warmUp(jvm, LOADS, Duration.ofSeconds(options.quick() ? 1 : 18));
      }
      compare(
          meter,
          List.of(plain, overTls, redis, new OverTls(redis, () -> redisPort, certificate)),
          report);
    }
  }

  /** The targets come in pairs: without TLS, and with it. */
  private void compare(Meter meter, List<Target> targets, Report report) {
    List<List<String>> table = new ArrayList<>();
    table.add(
        List.of("load", "flotilla", "with TLS", "ratio", "redis-server", "with TLS", "ratio"));
    for (Load load : LOADS) {
      List<String> row = new ArrayList<>(List.of(load.toString()));
      for (int i = 0; i < targets.size(); i += 2) {
        row.addAll(cells(meter, load, targets.get(i), targets.get(i + 1), report));
      }
      table.add(row);
    }
    Report.print(table);
  }

  private List<String> cells(Meter meter, Load load, Target plain, Target overTls, Report report) {
    List<Double> plainRates = new ArrayList<>();
    List<Double> tlsRates = new ArrayList<>();
    for (int i = 0; i < options.rounds(); i++) {
      double rate = meter.measure(plain, load, round()).perSecond();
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
   * redis-benchmark counts its handshakes, which would be much of a short round: the time of a run
   * of next to nothing is taken off.
   */
  private static double rateWithoutHandshakes(Target target, Load load, long requests) {
    long few = (long) load.clients() * load.pipeline();
    double handshakeSeconds = few / RedisBenchmark.run(target, load, few).perSecond();
    double seconds =
        (few + requests) / RedisBenchmark.run(target, load, few + requests).perSecond();
    // On a busy machine the short run can be the longer one.
    return requests / (seconds > handshakeSeconds ? seconds - handshakeSeconds : seconds);
  }

  private Duration round() {
    return Duration.ofMillis(options.quick() ? 300 : 1500);
  }

  /** A server whose load comes over TLS. */
  private record OverTls(Target server, IntSupplier tlsPort, String authority) implements Target {
    @Override
    public List<String> connectionOptions() {
      return List.of("-p", Integer.toString(tlsPort.getAsInt()), "--tls", "--cacert", authority);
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
