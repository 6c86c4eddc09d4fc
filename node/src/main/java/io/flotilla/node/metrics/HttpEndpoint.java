package io.flotilla.node.metrics;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.flotilla.node.work.WorkQueue;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * The node's HTTP server: {@code /metrics}, {@code /health/live}, {@code /health/ready}, and the
 * console at all other paths.
 *
 * <p>The JDK's built-in server is enough for a scrape every few seconds. Live means that the
 * process responds; an orchestrator should restart it otherwise. Ready means that the node serves
 * clients; if it does not, the body gives the reason.
 */
public final class HttpEndpoint implements AutoCloseable {
  /** Accept backlog. A probe that finds it full waits a second for its retransmission. */
  private static final int BACKLOG = 511;

  /** Far more than there are scrapers, and few enough to leave threads for health checks. */
  static final int MAX_QUEUED_SCRAPES = 16;

  /**
   * The lowest useful limit on connections. The JDK closes a new connection at the limit, so slow
   * clients must lose their threads before that.
   */
  public static final int MIN_CONNECTIONS = HttpThreads.MAX_RUNNING + 16;

  /** The JDK's default. An idle connection keeps its buffers. */
  private static final int MAX_IDLE_CONNECTIONS = 200;

  /** The time to send a request. It excludes the wait for the response, as in a long poll. */
  private static final int MAX_REQUEST_SECONDS = 5;

  /** How often the JDK closes the connections that have sent nothing in that time. */
  private static final int IDLE_CHECK_MILLIS = 1000;

  private final HttpServer server;
  private final HttpThreads threads = new HttpThreads();
  private final WorkQueue scrapes = new WorkQueue("scrape", 1, MAX_QUEUED_SCRAPES);

  /** Reports why the node is not ready, or an empty string if it is. */
  public interface Readiness {
    String notReadyReason();
  }

  /** Limits the connections of every endpoint in this process. Call before the first is created. */
  public static void limitConnections(int max) {
    System.setProperty("jdk.httpserver.maxConnections", Integer.toString(max));
    // Beyond this, the JDK closes a connection after its response. Threads can hold the others.
    int maxIdle = Math.min(MAX_IDLE_CONNECTIONS, (max - HttpThreads.MAX_RUNNING) / 2);
    System.setProperty("sun.net.httpserver.maxIdleConnections", Integer.toString(maxIdle));
    System.setProperty("sun.net.httpserver.clockTick", Integer.toString(IDLE_CHECK_MILLIS));
    System.setProperty("sun.net.httpserver.maxReqTime", Integer.toString(MAX_REQUEST_SECONDS));
  }

  /** Starts listening; fails if the port cannot be bound. */
  public HttpEndpoint(
      InetSocketAddress bind,
      Function<HttpExchange, String> scrape,
      Readiness readiness,
      HttpHandler console,
      @Nullable SSLContext tls)
      throws IOException {
    server = tls == null ? HttpServer.create(bind, BACKLOG) : encrypted(bind, tls);
    server.setExecutor(threads);
    server.createContext("/metrics", exchange -> scrape(exchange, () -> scrape.apply(exchange)));
    server.createContext(
        "/health/live", exchange -> respond(exchange, 200, "text/plain", "alive\n"));
    server.createContext(
        "/health/ready",
        exchange -> {
          String notReadyReason = readiness.notReadyReason();
          respond(
              exchange,
              notReadyReason.isEmpty() ? 200 : 503,
              "text/plain",
              notReadyReason.isEmpty() ? "ready\n" : notReadyReason + "\n");
        });
    server.createContext("/", console);
    server.start();
  }

  private static HttpServer encrypted(InetSocketAddress bind, SSLContext tls) throws IOException {
    HttpsServer server = HttpsServer.create(bind, BACKLOG);
    server.setHttpsConfigurator(new HttpsConfigurator(tls));
    return server;
  }

  private void scrape(HttpExchange exchange, Supplier<String> scrape) throws IOException {
    try {
      respond(exchange, 200, "text/plain; version=0.0.4; charset=utf-8", scrapes.call(scrape));
    } catch (RejectedExecutionException e) {
      respond(exchange, 503, "text/plain", "too many scrapes are waiting\n");
    }
  }

  private static void respond(HttpExchange exchange, int status, String type, String body)
      throws IOException {
    try (exchange) {
      if (!exchange.getRequestMethod().equals("GET")
          && !exchange.getRequestMethod().equals("HEAD")) {
        exchange.sendResponseHeaders(405, -1);
        return;
      }
      byte[] bytes = body.getBytes(StandardCharsets.UTF_8);
      exchange.getResponseHeaders().set("Content-Type", type);
      if (exchange.getRequestMethod().equals("HEAD")) {
        exchange.sendResponseHeaders(status, -1);
        return;
      }
      exchange.sendResponseHeaders(status, bytes.length);
      try (OutputStream out = exchange.getResponseBody()) {
        out.write(bytes);
      }
    }
  }

  @Override
  public void close() {
    server.stop(0);
    threads.close();
  }
}
