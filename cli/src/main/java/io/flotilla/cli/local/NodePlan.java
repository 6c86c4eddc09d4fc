package io.flotilla.cli.local;

import io.flotilla.cli.client.HostPort;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * One node of a local cluster: its name and its ports.
 *
 * @param name {@code n1}, {@code n2}, …
 * @param host the address that all its listeners bind to
 * @param plain 0 if the node has no plain port
 * @param sentinel 0 if the node has no Sentinel port
 */
public record NodePlan(
    String name,
    String host,
    int client,
    int raft,
    int peer,
    int admin,
    int http,
    int plain,
    int sentinel) {
  /** Creates a node without a plain port or a Sentinel port. */
  public NodePlan(String name, String host, int client, int raft, int peer, int admin, int http) {
    this(name, host, client, raft, peer, admin, http, 0, 0);
  }

  /** Returns the ports by listener name, in configuration order. */
  public Map<String, Integer> ports() {
    Map<String, Integer> ports = new LinkedHashMap<>();
    ports.put("client", client);
    ports.put("raft", raft);
    ports.put("peer", peer);
    ports.put("admin", admin);
    ports.put("http", http);
    ports.putAll(plainPorts());
    return ports;
  }

  /** Returns the ports that {@code --plain} adds, by listener name. */
  Map<String, Integer> plainPorts() {
    Map<String, Integer> ports = new LinkedHashMap<>();
    if (plain != 0) {
      ports.put("plain", plain);
      ports.put("sentinel", sentinel);
    }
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
