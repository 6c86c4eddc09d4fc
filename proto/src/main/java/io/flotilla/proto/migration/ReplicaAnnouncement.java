package io.flotilla.proto.migration;

import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The value of a Redis replica's {@code replica-announce-ip}, which is the only free text in its
 * handshake. It is stored beside {@code replicaof}, so it lasts as long as the server would
 * reconnect.
 *
 * <pre>
 *   flotilla[-standby | -CLUSTER][-ReJSON][-bf][.HOST]
 * </pre>
 *
 * @param role {@link #STANDBY}, or the {@link ReplicationIds#tag} of the only cluster that may
 *     erase the server's data, or empty
 * @param modules the modules whose values it can load
 * @param host the host that it would announce otherwise; may be empty
 */
public record ReplicaAnnouncement(String role, List<String> modules, String host) {
  public static final String SETTING = "replica-announce-ip";

  /** The server may be promoted without the cluster's knowledge. */
  public static final String STANDBY = "standby";

  private static final Pattern FORM =
      Pattern.compile(
          "flotilla(?=-)(?:-(standby|[0-9a-f]{12}))?((?:-ReJSON)?(?:-bf)?)(?:\\.(.+))?");
  private static final List<String> MODULES = List.of("ReJSON", "bf");

  public static ReplicaAnnouncement parse(String value) {
    Matcher form = FORM.matcher(value);
    if (!form.matches()) {
      return new ReplicaAnnouncement("", List.of(), value);
    }
    return new ReplicaAnnouncement(
        Objects.requireNonNullElse(form.group(1), ""),
        MODULES.stream().filter(form.group(2)::contains).toList(),
        Objects.requireNonNullElse(form.group(3), ""));
  }

  /** Returns the same host with this role, and with those of the modules that Flotilla knows. */
  public ReplicaAnnouncement with(String newRole, Collection<String> loadedModules) {
    return new ReplicaAnnouncement(
        newRole, MODULES.stream().filter(loadedModules::contains).toList(), host);
  }

  @Override
  public String toString() {
    String labels =
        (role.isEmpty() ? "" : "-" + role)
            + modules.stream().map(name -> "-" + name).collect(Collectors.joining());
    return labels.isEmpty() ? host : "flotilla" + labels + (host.isEmpty() ? "" : "." + host);
  }
}
