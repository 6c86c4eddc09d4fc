package io.flotilla.node.commands;

import io.flotilla.node.config.CertificateUser;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.TlsMode;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;

/** The read-only CONFIG parameters that show a node's TLS settings and addresses. */
final class ConfiguredParameters {
  /** The node setting behind a parameter, and the parameter's value. */
  record Source(ConfigKey<?> key, Function<NodeConfig, String> value) {}

  static final Map<String, Source> SETTINGS =
      Map.ofEntries(
          text("tls-cert-file", ConfigKeys.TLS_CERTIFICATE_FILE),
          text("tls-key-file", ConfigKeys.TLS_KEY_FILE),
          text("tls-ca-cert-file", ConfigKeys.TLS_CLIENT_CA_FILE),
          of(
              "tls-auth-clients",
              ConfigKeys.TLS_AUTH_CLIENTS,
              mode -> mode.name().toLowerCase(Locale.ROOT)),
          of(
              "tls-auth-clients-user",
              ConfigKeys.TLS_AUTH_CLIENTS_USER,
              part -> part == CertificateUser.CN ? "CN" : "off"),
          of("tls-cluster", ConfigKeys.TLS_NODES, ConfiguredParameters::connectsWithTls),
          of("tls-replication", ConfigKeys.TLS_NODES, ConfiguredParameters::connectsWithTls),
          tlsPort("tls-port", config -> "" + config.of(ConfigKeys.LISTEN_CLIENT).port()),
          tlsPort(
              "cluster-announce-tls-port", config -> port(config.of(ConfigKeys.ADVERTISE_CLIENT))),
          text("cluster-announce-human-nodename", ConfigKeys.NODE_NAME),
          of(
              "cluster-announce-ip",
              ConfigKeys.ADVERTISE_CLIENT,
              given -> given.isEmpty() ? "" : given.getFirst().host()),
          of("cluster-announce-port", ConfigKeys.ADVERTISE_CLIENT, ConfiguredParameters::port),
          of("cluster-announce-bus-port", ConfigKeys.ADVERTISE_RAFT, ConfiguredParameters::port),
          of("cluster-port", ConfigKeys.LISTEN_RAFT, address -> "" + address.port()));

  private ConfiguredParameters() {}

  private static <T> Map.Entry<String, Source> of(
      String name, ConfigKey<T> key, Function<T, String> format) {
    return Map.entry(name, new Source(key, config -> format.apply(config.of(key))));
  }

  private static Map.Entry<String, Source> text(String name, ConfigKey<String> key) {
    return of(name, key, value -> value);
  }

  private static Map.Entry<String, Source> tlsPort(String name, Function<NodeConfig, String> port) {
    ConfigKey<TlsMode> key = ConfigKeys.TLS_CLIENTS;
    return Map.entry(
        name, new Source(key, config -> config.of(key) == TlsMode.OFF ? "0" : port.apply(config)));
  }

  private static String connectsWithTls(TlsMode mode) {
    return mode == TlsMode.USED || mode == TlsMode.REQUIRED ? "yes" : "no";
  }

  private static String port(List<HostPort> advertised) {
    return advertised.isEmpty() ? "0" : "" + advertised.getFirst().port();
  }
}
