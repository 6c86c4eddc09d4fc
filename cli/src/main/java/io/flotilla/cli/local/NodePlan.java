package io.flotilla.cli.local;

import io.flotilla.cli.client.HostPort;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * One node of a local cluster: its name and its five ports.
 *
 * @param name {@code n1}, {@code n2}, …
 * @param host the address that all its listeners bind to
 */
public record NodePlan(
    String name, String host, int client, int raft, int peer, int admin, int http) {

  /** Returns the ports by listener name, in configuration order. */
  public Map<String, Integer> ports() {
    Map<String, Integer> ports = new LinkedHashMap<>();
    ports.put("client", client);
    ports.put("raft", raft);
    ports.put("peer", peer);
    ports.put("admin", admin);
    ports.put("http", http);
    return ports;
  }

  public HostPort clientEndpoint() {
    return new HostPort(host, client);
  }

  public HostPort adminEndpoint() {
    return new HostPort(host, admin);
  }

  public HostPort httpEndpoint() {
    return new HostPort(host, http);
  }

  static List<String> portNames() {
    return List.of("client", "raft", "peer", "admin", "http");
  }
}
