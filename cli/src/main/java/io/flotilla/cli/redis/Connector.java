package io.flotilla.cli.redis;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Opens authenticated connections to the servers of one source. Thread-safe.
 *
 * @param url the source, with its credentials
 * @param tls null for connections without TLS
 * @param role "source" or "target", for messages and the names of options
 */
public record Connector(
    RedisUrl url, @Nullable SSLSocketFactory tls, SentinelOptions sentinel, String role) {
  static final String CLIENT_NAME = "flotilla-follow";

  private static final int HANDSHAKE_TIMEOUT_MILLIS = 10_000;

  /** Redis's own repl-timeout. A master pings its replicas every 10 s. */
  private static final int READ_TIMEOUT_MILLIS = 60_000;

  /** Short, because Sentinels are queried while writes are stopped, and others can reply. */
  private static final int SENTINEL_TIMEOUT_MILLIS = 2_000;

  /**
   * Connects and logs in.
   *
   * @throws CliException if the server rejects the credentials
   */
  public RedisConnection open(HostPort address) throws IOException {
    return connect(address, HANDSHAKE_TIMEOUT_MILLIS, READ_TIMEOUT_MILLIS);
  }

  /** Connects to a Sentinel, which receives a password only if it requires one. */
  RedisConnection openSentinel(HostPort address) throws IOException {
    try {
      return withPassword("").connect(address, SENTINEL_TIMEOUT_MILLIS, SENTINEL_TIMEOUT_MILLIS);
    } catch (CliException needsPassword) {
      return (sentinel.password().isEmpty() ? this : withPassword(sentinel.password()))
          .connect(address, SENTINEL_TIMEOUT_MILLIS, SENTINEL_TIMEOUT_MILLIS);
    }
  }

  private Connector withPassword(String password) {
    return new Connector(new RedisUrl(url.address(), url.tls(), "", password), tls, sentinel, role);
  }

  private RedisConnection connect(HostPort address, int handshakeMillis, int readMillis)
      throws IOException {
    Socket socket = new Socket();
    try {
      socket.connect(new InetSocketAddress(address.host(), address.port()), handshakeMillis);
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(handshakeMillis);
      RedisConnection connection =
          new RedisConnection(role, address, socket, secure(socket, address));
      logIn(connection, address);
      socket.setSoTimeout(readMillis);
      return connection;
    } catch (IOException e) {
      socket.close();
      throw new IOException(
          "cannot connect to the "
              + role
              + " at "
              + address
              + ": "
              + describe(e, socket.isConnected()),
          e);
    } catch (CliException e) {
      socket.close();
      throw e;
    }
  }

  private Socket secure(Socket socket, HostPort address) throws IOException {
    if (tls == null) {
      return socket;
    }
    SSLSocket secured = (SSLSocket) tls.createSocket(socket, address.host(), address.port(), true);
    SSLParameters parameters = secured.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    secured.setSSLParameters(parameters);
    secured.startHandshake();
    return secured;
  }

  private void logIn(RedisConnection connection, HostPort address) throws IOException {
    if (!url.user().isEmpty() || !url.password().isEmpty()) {
      RedisReply reply =
          url.user().isEmpty()
              ? connection.tryCall("AUTH", url.password())
              : connection.tryCall("AUTH", url.user(), url.password());
      if (reply.isError()
          && !reply.isTemporaryError()) { // The error's text can repeat the password.
        throw unauthenticated(address, "rejected the user or password");
      }
    }
    RedisReply named = connection.tryCall("CLIENT", "SETNAME", CLIENT_NAME);
    if (named.isError() && named.text().startsWith("NOAUTH")) {
      throw unauthenticated(address, "requires a password");
    }
    if (named.isError() && named.text().startsWith("DENIED")) {
      connection.check(named, "the connection");
    }
    connection.tryCall(
        "CLIENT", "NO-TOUCH", "ON"); // From Redis 7.2, reads leave LRU and LFU alone.
  }

  private CliException unauthenticated(HostPort address, String problem) {
    return new CliException(
        ExitCode.REFUSED,
        role + "-unauthenticated",
        "The "
            + role
            + " at "
            + address
            + " "
            + problem
            + (role.equals("source")
                ? ". Check --source-user, and --source-password-file or FLOTILLA_SOURCE_PASSWORD; for a Sentinel, --sentinel-password-file."
                : ". Check --target-user, and --target-password-file or FLOTILLA_TARGET_PASSWORD."));
  }

  private String describe(IOException e, boolean connected) {
    String message =
        e instanceof UnknownHostException ? "unknown host" : String.valueOf(e.getMessage());
    if (message.contains("certification path")) {
      return "its certificate is not signed by a CA in --" + role + "-cacert";
    }
    if (!connected) {
      return message;
    }
    return message
        + (tls == null
            ? " (if it requires TLS, use rediss://)"
            : " (check that it uses TLS, and whether it requires --" + role + "-cert)");
  }
}
