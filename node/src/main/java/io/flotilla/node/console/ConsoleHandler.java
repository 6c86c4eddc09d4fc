package io.flotilla.node.console;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.proto.console.HistoryRequest;
import io.flotilla.proto.json.JsonMapping;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the console (docs/console.md). Each request has a thread and may block.
 *
 * <pre>
 *   /                          the page
 *   /console/NAME              its scripts, styles and icon
 *   /console/state?seen=N      a ConsoleState whose version is not N; waits for one
 *   /console/history?seconds=N a ClusterHistory of the last N seconds; 0 means all of it
 *       &amp;workload=N        with the workload of the last N seconds
 * </pre>
 *
 * <p>The last two require an admin token of any role, if the node has one. It arrives in a header,
 * never in a cookie, so another site cannot make a browser send it.
 */
public final class ConsoleHandler implements HttpHandler {
  private static final Logger log = LoggerFactory.getLogger(ConsoleHandler.class);

  /** An open page has at most two data requests in progress. */
  static final int MAX_DATA_REQUESTS = 64;

  private static final String STATE = "/console/state";
  private static final String HISTORY = "/console/history";
  private static final Pattern QUERY =
      Pattern.compile("([a-z]+)=([0-9]{1,9})(?:&workload=([0-9]{1,9}))?");

  /** With Trusted Types required and no policy allowed, the page cannot parse text as HTML. */
  private static final String CONTENT_SECURITY_POLICY =
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self';"
          + " base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
          + " require-trusted-types-for 'script'; trusted-types 'none'";

  private static final Map<String, String> HEADERS =
      Map.of(
          "Content-Security-Policy", CONTENT_SECURITY_POLICY,
          "X-Content-Type-Options", "nosniff",
          "Cross-Origin-Resource-Policy", "same-origin",
          "Referrer-Policy", "no-referrer",
          "Cache-Control", "no-store");

  private final AllowedHosts hosts;
  private final ClusterSecret secret;
  private final ConsoleSource source;
  private final StateFeed feed;
  private final Semaphore dataRequests = new Semaphore(MAX_DATA_REQUESTS);

  public ConsoleHandler(
      AllowedHosts hosts, ClusterSecret secret, ConsoleSource source, StateFeed feed) {
    this.hosts = hosts;
    this.secret = secret;
    this.source = source;
    this.feed = feed;
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      Response response = respond(exchange);
      Headers headers = exchange.getResponseHeaders();
      HEADERS.forEach(headers::set);
      headers.set("Content-Type", response.type() + "; charset=utf-8");
      if (exchange.getRequestMethod().equals("HEAD")) {
        exchange.sendResponseHeaders(response.status(), -1);
      } else {
        exchange.sendResponseHeaders(response.status(), response.body().length);
        // Closing only the exchange hides a failure, and the JDK then counts the connection
        // forever.
        try (OutputStream out = exchange.getResponseBody()) {
          out.write(response.body());
        }
      }
    }
  }

  private Response respond(HttpExchange exchange) {
    if (!hosts.allows(exchange.getRequestHeaders().getFirst("Host"))) {
      return Response.error(
          403,
          "The console does not know this host name. Use the node's IP address, or add the name to "
              + ConfigKeys.CONSOLE_HOSTS
              + ".");
    }
    if (!exchange.getRequestMethod().equals("GET") && !exchange.getRequestMethod().equals("HEAD")) {
      exchange.getResponseHeaders().set("Allow", "GET, HEAD");
      return Response.error(405, "The console is read-only.");
    }
    String path = exchange.getRequestURI().getRawPath();
    try {
      return path.equals(STATE) || path.equals(HISTORY)
          ? data(exchange, path)
          : Objects.requireNonNullElse(ConsoleFiles.find(path), Response.error(404, "Not found."));
    } catch (AdminException e) {
      return Response.error(503, String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Response.error(503, "the node is shutting down");
    } catch (IOException | RuntimeException e) {
      log.error("cannot serve the console: path={}", path, e);
      return Response.error(500, "internal error; see the node's log");
    }
  }

  private Response data(HttpExchange exchange, String path) throws InterruptedException {
    String authorization = exchange.getRequestHeaders().getFirst("Authorization");
    if (secret.httpCallerOf(authorization, exchange.getRemoteAddress()).isEmpty()) {
      exchange.getResponseHeaders().set("WWW-Authenticate", "Bearer");
      return Response.error(
          401, "the admin token is " + (authorization == null ? "missing" : "wrong"));
    }
    String parameter = path.equals(STATE) ? "seen" : "seconds";
    Matcher query =
        QUERY.matcher(
            Objects.requireNonNullElse(exchange.getRequestURI().getRawQuery(), parameter + "=0"));
    if (!query.matches() || !query.group(1).equals(parameter)) {
      return Response.error(400, "expected the query " + parameter + "=NUMBER");
    }
    int number = Integer.parseInt(query.group(2));
    int workloadSeconds = Integer.parseInt(Objects.requireNonNullElse(query.group(3), "0"));
    if (!dataRequests.tryAcquire()) {
      return Response.error(503, "too many consoles are open on this node");
    }
    try {
      return Response.json(
          path.equals(STATE)
              ? feed.next(number)
              : JsonMapping.toBytes(
                  source.history(
                      HistoryRequest.newBuilder()
                          .setMaxAgeSeconds(number)
                          .setWorkloadSeconds(workloadSeconds)
                          .build())));
    } finally {
      dataRequests.release();
    }
  }
}
