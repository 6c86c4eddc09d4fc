package io.flotilla.node.sentinel;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ConnectionHandler;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.resp.RespServer;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One node's Sentinel: its clients, and the announcements of a new master to them. Its channels are
 * separate from those of the application. Thread-safe.
 */
public final class Sentinel implements RespServer.Sessions {
  private static final Logger log = LoggerFactory.getLogger(Sentinel.class);

  /** The longest arguments are passwords and client names, so clients need little memory. */
  public static final RequestLimits REQUEST_LIMITS = new RequestLimits(4 << 10, 64 << 10);

  private static final String SWITCH_MASTER = "+switch-master";

  /**
   * The settings of a Sentinel.
   *
   * @param names the master names, all of which mean this cluster
   * @param password null if clients need none
   * @param port the port that it listens on
   */
  public record Settings(List<String> names, @Nullable String password, int maxClients, int port) {}

  private final Settings settings;
  private final SentinelCommands commands;
  private final SessionContext context;
  private final SentinelClients clients = new SentinelClients();
  private final AtomicLong lastClientId = new AtomicLong();

  /** The address that clients were last told. Accessed only under the monitor's lock. */
  private @Nullable Endpoint announced;

  /** Whether each listed replica was available when clients were last told. Guarded likewise. */
  private Map<Endpoint, Boolean> replicas = Map.of();

  private Sentinel(Settings settings, MasterMonitor monitor, SentinelHost host) {
    this.context = host.context();
    this.settings = settings;
    this.commands = new SentinelCommands(settings, monitor, host, clients);
  }

  /** Creates a Sentinel that follows the monitor. Call before the monitor's first tick. */
  public static Sentinel following(MasterMonitor monitor, Settings settings, SentinelHost host) {
    Sentinel sentinel = new Sentinel(settings, monitor, host);
    monitor.subscribe(sentinel::announce);
    monitor.subscribe(sentinel::announceReplicas);
    return sentinel;
  }

  @Override
  public ConnectionHandler open(Connection connection) {
    SentinelSession session =
        new SentinelSession(
            connection,
            lastClientId.incrementAndGet(),
            settings.password(),
            commands,
            clients,
            context);
    if (!clients.admit(session, settings.maxClients())) {
      session.closeWith(Reply.error("ERR max number of clients reached"));
    }
    return session;
  }

  private void announce(SentinelView view) {
    Node master = view.master();
    Endpoint next = master == null ? null : master.plain();
    Endpoint previous = announced;
    if (master == null || next == null || next.equals(previous)) {
      return;
    }
    announced = next;
    log.info("Sentinel names a new master: node={} address={}", master.name(), next);
    if (previous != null) {
      String addresses =
          " " + previous.host() + " " + previous.port() + " " + next.host() + " " + next.port();
      publish(SWITCH_MASTER, "", addresses);
    }
  }

  /** Clients that keep a pool of replicas update it on these events. */
  private void announceReplicas(SentinelView view) {
    Node master = view.master();
    Endpoint source = master == null ? null : master.plain();
    if (source == null) {
      return;
    }
    Map<Endpoint, Boolean> current = new HashMap<>();
    for (Node node : view.replicas()) {
      Endpoint address = SentinelReplies.replicaAddress(node);
      boolean available = !view.unavailable().contains(node.id());
      current.put(address, available);
      Boolean before = replicas.get(address);
      if (before == null || before != available) {
        publish(
            !available ? "+sdown" : before == null ? "+slave" : "-sdown",
            "slave " + address + " " + address.host() + " " + address.port() + " @ ",
            " " + source.host() + " " + source.port());
      }
    }
    replicas = current;
  }

  /** Publishes one message for each master name. */
  private void publish(String channel, String beforeName, String afterName) {
    List<String> messages =
        settings.names().stream().map(name -> beforeName + name + afterName).toList();
    clients.all().forEach(session -> session.publish(channel, messages));
  }
}
