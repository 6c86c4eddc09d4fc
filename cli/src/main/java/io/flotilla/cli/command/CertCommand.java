package io.flotilla.cli.command;

import io.flotilla.cli.cert.CertificateDirectory;
import io.flotilla.cli.cert.CertificateDirectory.Pair;
import io.flotilla.cli.cert.CertificateReport;
import io.flotilla.cli.cert.KeyType;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.OutputOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.JsonNodeFactory;

/** {@code flotilla cert}. */
@Command(name = "cert", description = "Create and inspect TLS certificates. Needs no cluster.")
public final class CertCommand {
  private static final int MAX_DAYS = 36_500;

  /** The options and output of all subcommands. */
  abstract static class Subcommand implements Callable<Integer> {
    final CliContext context;
    @Mixin OutputOptions output = new OutputOptions();

    @Option(
        names = "--certs-dir",
        paramLabel = "DIR",
        description = "Directory of the certificates and keys. Default: certs.")
    private Path directory = Path.of("certs");

    Subcommand(CliContext context) {
      this.context = context;
    }

    CertificateDirectory directory() {
      return new CertificateDirectory(resolve(directory), Instant.now());
    }

    Path resolve(Path path) {
      return context.workingDirectory().resolve(path);
    }

    /** Describes the certificates. The advice is printed only with the table. */
    int show(List<Path> files, String advice) throws GeneralSecurityException {
      CertificateReport report = new CertificateReport(files, Instant.now());
      if (output.json()) {
        output.print(context, report.json());
      } else {
        context.out().print(report.table(output.terminal(context), context.workingDirectory()));
        context.out().print(advice.isEmpty() ? "" : "\n" + advice);
        context.out().flush();
      }
      return ExitCode.OK.number();
    }
  }

  /** The options for a new key and certificate. */
  static final class KeyOptions {
    @Option(
        names = "--days",
        paramLabel = "N",
        description =
            "Lifetime in days. Default: "
                + CertificateDirectory.CA_DAYS
                + " for a CA, otherwise "
                + CertificateDirectory.CERTIFICATE_DAYS
                + ". A certificate never outlives its CA.")
    private @Nullable Integer days;

    @Option(
        names = "--key-type",
        paramLabel = "ec|rsa",
        description = "Key algorithm: ECDSA P-256 or RSA 3072. Default: ec.")
    private KeyType type = KeyType.EC;

    Duration lifetime(int defaultDays) {
      int chosen = days == null ? defaultDays : days;
      if (chosen < 1 || chosen > MAX_DAYS) {
        throw new CliException(
            ExitCode.USAGE, "bad-days", "--days must be between 1 and " + MAX_DAYS + ".");
      }
      return Duration.ofDays(chosen);
    }
  }

  /** {@code flotilla cert create-ca}. */
  @Command(
      name = "create-ca",
      description = {
        "Create one certificate authority (CA) for nodes and one for clients.",
        "Writes ca.crt, ca.key, client-ca.crt and client-ca.key. Never replaces a CA."
      })
  public static final class CreateCa extends Subcommand {
    @Mixin KeyOptions key = new KeyOptions();

    public CreateCa(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() throws GeneralSecurityException, IOException {
      CertificateDirectory directory = directory();
      directory.createAuthorities(key.type, key.lifetime(CertificateDirectory.CA_DAYS));
      return show(
          List.of(directory.nodeCa().certificate(), directory.clientCa().certificate()),
          """
          Keep ca.key and client-ca.key secret. They issue certificates; nodes do not need them.
          Next, for each node:  flotilla cert create-node NAME HOST...
          """);
    }
  }

  /** A subcommand that has a CA sign a new certificate. */
  abstract static class Issue extends Subcommand {
    @Mixin KeyOptions key = new KeyOptions();

    @Parameters(index = "0", paramLabel = "NAME", description = "Name of the certificate's owner.")
    private String name = "";

    @Option(
        names = "--overwrite",
        description = "Replace an existing certificate and key, for example to renew them.")
    private boolean overwrite;

    Issue(CliContext context) {
      super(context);
    }

    Pair issue(List<String> hosts) throws GeneralSecurityException, IOException {
      return directory()
          .issue(
              name,
              hosts,
              key.type,
              key.lifetime(CertificateDirectory.CERTIFICATE_DAYS),
              overwrite);
    }
  }

  /** {@code flotilla cert create-node}. */
  @Command(
      name = "create-node",
      description = {
        "Create a node's certificate and key, and print the settings that use them.",
        "Writes node.NAME.crt and node.NAME.key."
      })
  public static final class CreateNode extends Issue {
    @Parameters(
        index = "1..*",
        arity = "1..*",
        paramLabel = "HOST",
        description =
            "Every host name and IP address that clients and operators use for this node,"
                + " including its advertised addresses.")
    private List<String> hosts = new ArrayList<>();

    public CreateNode(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() throws GeneralSecurityException, IOException {
      Pair node = issue(hosts);
      return show(
          List.of(node.certificate()),
          """
          Copy these three files to the node, and add the settings with the paths there:

          tls:
            certificate-file: %s
            key-file: %s
            ca-file: %s
            clients: required
            nodes: required

          If the cluster is already running without TLS, follow the steps in docs/security.md.
          """
              .formatted(
                  yaml(node.certificate()),
                  yaml(node.key()),
                  yaml(directory().nodeCa().certificate())));
    }
  }

  /** {@code flotilla cert create-client}. */
  @Command(
      name = "create-client",
      description = {
        "Create a Redis client's certificate and key, for nodes with tls.auth-clients.",
        "Writes client.NAME.crt and client.NAME.key."
      })
  public static final class CreateClient extends Issue {
    public CreateClient(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() throws GeneralSecurityException, IOException {
      Pair client = issue(List.of());
      return show(
          List.of(client.certificate()),
          """
          To require client certificates, copy this file to each node and add the settings:

          tls:
            client-ca-file: %s
            auth-clients: yes

          Connect with:

          redis-cli -c -h HOST --tls --cacert %s --cert %s --key %s
          """
              .formatted(
                  yaml(directory().clientCa().certificate()),
                  shell(directory().nodeCa().certificate()),
                  shell(client.certificate()),
                  shell(client.key())));
    }
  }

  /** {@code flotilla cert list}. */
  @Command(
      name = "list",
      description = {
        "Show the use, expiration date and hosts of certificates.",
        "A certificate is `expiring` in its last 30 days."
      })
  public static final class ListCertificates extends Subcommand {
    @Parameters(
        paramLabel = "FILE",
        description = "PEM files to inspect. Default: the .crt files in --certs-dir.")
    private List<Path> files = new ArrayList<>();

    public ListCertificates(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() throws GeneralSecurityException {
      return show(
          files.isEmpty()
              ? directory().certificateFiles()
              : files.stream().map(this::resolve).toList(),
          "");
    }
  }

  private static boolean needsQuotes(Path path) {
    return !path.toString().matches("[\\w./@-]+");
  }

  /** A JSON string is also a YAML string. */
  private static String yaml(Path path) {
    return needsQuotes(path)
        ? JsonNodeFactory.instance.stringNode(path.toString()).toString()
        : path.toString();
  }

  private static String shell(Path path) {
    return needsQuotes(path) ? "'" + path.toString().replace("'", "'\\''") + "'" : path.toString();
  }
}
