package io.flotilla.node.tls;

import java.util.List;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** Reads the name that a CA has certified for the other side of a connection. */
public final class PeerName {
  private PeerName() {}

  /** The subject's common name; null without a certificate, or unless it has exactly one. */
  public static @Nullable String of(SSLSession session) {
    try {
      List<Object> names =
          new LdapName(session.getPeerPrincipal().getName())
              .getRdns().stream()
                  .filter(part -> part.getType().equalsIgnoreCase("CN"))
                  .map(Rdn::getValue)
                  .toList();
      return names.size() == 1 && names.getFirst() instanceof String name ? name : null;
    } catch (SSLPeerUnverifiedException | InvalidNameException e) {
      return null;
    }
  }
}
