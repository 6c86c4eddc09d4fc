package io.flotilla.cli.cert;

import io.flotilla.cli.client.Terminal;
import io.flotilla.cli.output.CellStyle;
import io.flotilla.cli.output.Table;
import java.nio.file.Path;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Describes the certificates in some files, as a table or as JSON. */
public final class CertificateReport {
  private static final String SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
  private static final String CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";
  private static final String ANY_USAGE = "2.5.29.37.0";

  /** The tags of DNS names and IP addresses among subject alternative names (RFC 5280). */
  private static final List<Integer> HOST_TAGS = List.of(2, 7);

  private static final Duration RENEWAL_WINDOW = Duration.ofDays(30);

  private record Row(Path file, X509Certificate certificate, String use, List<String> hosts) {
    Instant expires() {
      return certificate.getNotAfter().toInstant();
    }
  }

  private final List<Row> rows = new ArrayList<>();
  private final Instant now;

  public CertificateReport(List<Path> files, Instant now) throws CertificateParsingException {
    this.now = now;
    for (Path file : files) {
      for (X509Certificate certificate : CertificateFile.read(file, "bad-certificate")) {
        rows.add(new Row(file, certificate, use(certificate), hosts(certificate)));
      }
    }
  }

  private static String use(X509Certificate certificate) throws CertificateParsingException {
    if (certificate.getBasicConstraints() >= 0) {
      return "ca";
    }
    List<String> usages = certificate.getExtendedKeyUsage();
    if (usages == null || usages.contains(ANY_USAGE)) {
      return "node";
    }
    if (usages.contains(SERVER_AUTH)) {
      return usages.contains(CLIENT_AUTH) ? "node" : "server-only";
    }
    return usages.contains(CLIENT_AUTH) ? "client" : "other";
  }

  private static List<String> hosts(X509Certificate certificate)
      throws CertificateParsingException {
    Collection<List<?>> names = certificate.getSubjectAlternativeNames();
    return names == null
        ? List.of()
        : names.stream()
            .filter(name -> name.get(0) instanceof Integer tag && HOST_TAGS.contains(tag))
            .map(name -> String.valueOf(name.get(1)))
            .toList();
  }

  private Table.Cell state(Row row) {
    if (now.isAfter(row.expires())) {
      return new Table.Cell("expired", CellStyle.BAD);
    }
    if (now.isBefore(row.certificate().getNotBefore().toInstant())) {
      return new Table.Cell("not-yet-valid", CellStyle.BAD);
    }
    return now.plus(RENEWAL_WINDOW).isAfter(row.expires())
        ? new Table.Cell("expiring", CellStyle.STRONG)
        : new Table.Cell("valid", CellStyle.PLAIN);
  }

  /** Renders one row per certificate, with paths relative to {@code base} if they are below it. */
  public String table(Terminal terminal, Path base) {
    Table table =
        new Table()
            .column("FILE", 0)
            .column("USE", 0)
            .column("STATE", 0)
            .column("EXPIRES", 0)
            .column("HOSTS", 1)
            .column("SUBJECT", 2)
            .column("ISSUER", 3);
    for (Row row : rows) {
      Path file = row.file().startsWith(base) ? base.relativize(row.file()) : row.file();
      table.row(
          file.toString(),
          row.use(),
          state(row),
          LocalDate.ofInstant(row.expires(), ZoneOffset.UTC).toString(),
          row.hosts().isEmpty() ? "-" : String.join(",", row.hosts()),
          row.certificate().getSubjectX500Principal().getName(),
          row.certificate().getIssuerX500Principal().getName());
    }
    return table.render(terminal);
  }

  public ObjectNode json() {
    ObjectNode json = JsonNodeFactory.instance.objectNode();
    ArrayNode certificates = json.putArray("certificates");
    for (Row row : rows) {
      X509Certificate certificate = row.certificate();
      ObjectNode entry =
          certificates
              .addObject()
              .put("file", row.file().toString())
              .put("use", row.use())
              .put("state", state(row).text())
              .put("not_before", certificate.getNotBefore().toInstant().toString())
              .put("not_after", row.expires().toString())
              .put("subject", certificate.getSubjectX500Principal().getName())
              .put("issuer", certificate.getIssuerX500Principal().getName())
              .put("serial", certificate.getSerialNumber().toString(16))
              .put("key_algorithm", certificate.getPublicKey().getAlgorithm());
      row.hosts().forEach(entry.putArray("hosts")::add);
    }
    return json;
  }
}
