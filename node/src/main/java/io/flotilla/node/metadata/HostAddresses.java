package io.flotilla.node.metadata;

import io.flotilla.statemachine.ids.NodeId;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.Security;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * The IP addresses behind the peers' host names. DNS caches return a recreated pod's old address
 * for half a minute, so the links supply two further sources:
 *
 * <ul>
 *   <li>A <em>source</em> is the address from which an authenticated peer is connected. It may be
 *       that of a NAT gateway, so only links try it: their handshake verifies the node.
 *   <li>A <em>verified</em> address is one at which a link is up. Admin calls, which carry the
 *       token, use no other learned address.
 * </ul>
 *
 * <p>Each lasts as long as its connection. Thread-safe; listeners must not block.
 */
public final class HostAddresses {
  /** Looks up a name, and may block. */
  @FunctionalInterface
  public interface Dns {
    InetAddress[] lookUp(String host) throws UnknownHostException;
  }

  private record Entry(NodeId node, String host, InetAddress address) {}

  private final Dns dns;
  private final List<Entry> sources = new CopyOnWriteArrayList<>();
  private final List<Entry> links = new CopyOnWriteArrayList<>();
  private final List<Consumer<NodeId>> sourceListeners = new CopyOnWriteArrayList<>();
  private final List<Consumer<String>> linkListeners = new CopyOnWriteArrayList<>();
  private final List<Consumer<String>> verifiedListeners = new CopyOnWriteArrayList<>();

  public HostAddresses() {
    this(InetAddress::getAllByName);
  }

  public HostAddresses(Dns dns) {
    this.dns = dns;
  }

  /**
   * Limits the JVM's own DNS cache to a second, unless it is configured. Call before any lookup.
   */
  public static void shortenJvmCache() {
    if (Security.getProperty("networkaddress.cache.ttl") == null
        && System.getProperty("sun.net.inetaddr.ttl") == null) {
      Security.setProperty("networkaddress.cache.ttl", "1");
      Security.setProperty("networkaddress.cache.negative.ttl", "1");
    }
  }

  /** Returns the verified address, if any, and then those from DNS; never empty. May block. */
  public List<InetAddress> resolve(String host) throws UnknownHostException {
    Set<InetAddress> found = new LinkedHashSet<>();
    verified(host).ifPresent(found::add);
    try {
      found.addAll(List.of(dns.lookUp(host)));
    } catch (UnknownHostException e) {
      if (found.isEmpty()) {
        throw e;
      }
    }
    return List.copyOf(found);
  }

  /** Returns the address that all links to this host have. */
  public Optional<InetAddress> verified(String host) {
    List<InetAddress> all =
        links.stream()
            .filter(each -> each.host.equals(host))
            .map(Entry::address)
            .distinct()
            .toList();
    return all.size() == 1 ? Optional.of(all.getFirst()) : Optional.empty();
  }

  /**
   * Returns the latest source of the node, if it advertises this host. A copy advertises another.
   */
  public Optional<InetAddress> source(NodeId node, String host) {
    return sources.stream()
        .filter(each -> each.node.equals(node) && each.host.equals(host))
        .map(Entry::address)
        .findFirst();
  }

  /** Records a source, and returns the action that removes it. */
  public Runnable addSource(NodeId node, String advertisedHost, InetAddress address) {
    Entry entry = new Entry(node, advertisedHost, address);
    if (isName(advertisedHost)) {
      sources.addFirst(entry);
      sourceListeners.forEach(listener -> listener.accept(node));
    }
    return () -> sources.remove(entry);
  }

  /** Records the address of a link that is up, and returns the action that removes it. */
  public Runnable addLink(NodeId node, String host, InetAddress address) {
    Entry entry = new Entry(node, host, address);
    if (isName(host)) {
      changeLinks(host, () -> links.add(entry));
    }
    linkListeners.forEach(listener -> listener.accept(host));
    return () -> changeLinks(host, () -> links.remove(entry));
  }

  private synchronized void changeLinks(String host, Runnable change) {
    Optional<InetAddress> before = verified(host);
    change.run();
    if (!verified(host).equals(before)) {
      verifiedListeners.forEach(listener -> listener.accept(host));
    }
  }

  private static boolean isName(String host) {
    return host.indexOf(':') < 0 && !host.matches("[0-9.]+");
  }

  /** Adds a listener for the nodes that get a source. */
  public void onSource(Consumer<NodeId> listener) {
    sourceListeners.add(listener);
  }

  /** Adds a listener for the hosts, named or numeric, to which a link comes up. */
  public void onLink(Consumer<String> listener) {
    linkListeners.add(listener);
  }

  /** Adds a listener for the hosts whose verified address appears, changes or disappears. */
  public void onVerifiedChange(Consumer<String> listener) {
    verifiedListeners.add(listener);
  }
}
