package io.flotilla.chaos.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.redis.RedisProcess;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.Keys;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClusterClient;
import tools.jackson.databind.JsonNode;

/** Tests the console in Chromium against three node processes. Each test leaves them healthy. */
@Tag("cluster")
final class ConsoleTest {
  private static final String IMAGE_ZONE = "<img src=x onerror=alert(1)>";

  @TempDir static Path directory;

  private static @Nullable ZonedCluster sharedCluster;
  private static @Nullable Browser sharedBrowser;

  private final ZonedCluster cluster = Objects.requireNonNull(sharedCluster);
  private final Browser browser = Objects.requireNonNull(sharedBrowser);

  @BeforeAll
  static void start() throws IOException {
    assumeTrue(Browser.isInstalled(), Browser.MISSING);
    sharedCluster = new ZonedCluster(directory, 3, "<script>", IMAGE_ZONE, "zürich");
    sharedBrowser = new Browser(directory.resolve("browser"));
    sharedCluster.awaitHealthy();
  }

  @AfterAll
  static void stop() {
    if (sharedCluster != null) {
      sharedCluster.close();
    }
    if (sharedBrowser != null) {
      sharedBrowser.close();
    }
  }

  /** The browser logs exceptions, missing files and violations of the Content-Security-Policy. */
  @AfterEach
  void browserLoggedNoError() {
    assertThat(browser.errors()).isEmpty();
  }

  @Test
  void wrongTokenShowsNoData() {
    browser.openLoggedOut(cluster.consoleUrl(1));
    for (String wrong : new String[] {"wrong", "неверно"}) {
      browser.enterToken(wrong);
      awaitText("#login-error", "The admin token is wrong.");
      assertThat(browser.script("return document.body.textContent"))
          .asString()
          .doesNotContain("zürich", "Slots:");
    }
    browser.enterToken(ZonedCluster.TOKEN);
    awaitText("#verdict", ": ok");
    assertThat(browser.texts("#login")).isEmpty();
  }

  @Test
  void linkOfTheCliOpensTheConsoleAndLeavesNoTokenInTheAddress() {
    String link = cluster.flotilla("console").output().strip();
    assertThat(link).startsWith(cluster.consoleUrl(1)).doesNotContain(ZonedCluster.TOKEN);

    browser.openLoggedOut(link);

    awaitText("#verdict", ": ok");
    assertThat(browser.script("return location.href")).isEqualTo(cluster.consoleUrl(1));
  }

  @Test
  void zonesAreShownAsText() {
    browser.logIn(cluster.consoleUrl(2));
    assertThat(browser.texts(".zone bdi")).containsExactly(IMAGE_ZONE, "<script>", "zürich");
    assertThat(browser.texts("th[scope=rowgroup]")).contains("<script>");
    assertThat(browser.script("return document.querySelectorAll('main script, main img').length"))
        .isEqualTo(0L);
  }

  @Test
  void searchIndexesAreShownAsText() throws IOException {
    browser.logIn(cluster.consoleUrl(2));
    try (RespSocket client = new RespSocket(cluster.port(1, Listener.PLAIN), TestTimeouts.WAIT)) {
      client.call("FT.CREATE", "<img>", "PREFIX", "1", "indexed:", "SCHEMA", "f", "TAG");
      awaitText("#indexes .badge.ok", "built");
      assertThat(browser.texts("#indexes tbody th")).containsExactly("<img>");
      client.call("FT.DROPINDEX", "<img>");
      await().until(() -> browser.texts("#indexes").isEmpty());
    }
  }

  @Test
  void redisReplicaIsShownWithItsState(@TempDir Path data) {
    assumeTrue(RedisProcess.isInstalled(), "redis-server is not installed");
    browser.logIn(cluster.consoleUrl(2));
    String port = Integer.toString(cluster.port(1, Listener.PLAIN));
    try (RedisProcess replica = RedisProcess.start(data, "--replicaof", "127.0.0.1", port)) {
      awaitText("#redis-replicas .badge.ok", "online");
      assertThat(browser.texts("#redis-replicas tbody th"))
          .containsExactly("127.0.0.1:" + replica.port());
    }
    awaitText("#redis-replicas .badge.warning", "disconnected");
  }

  @Test
  void killedLeaderIsShownInTheWordsOfStatus() {
    browser.logIn(cluster.consoleUrl(1));
    await()
        .until(
            () -> browser.text("td[data-node=n3]:not([data-group=metadata])").contains("leader"));
    cluster.kill(3);
    try {
      awaitText(".node[data-node=n3]", "unreachable");
      awaitText("#events", "n3 was lost: no link from n1, n2");
      awaitText("#events", "became the leader of");
      assertThat(browser.texts("td[data-node=n3]")).hasSize(4).containsOnly("unreachable");
      await()
          .untilAsserted(() -> {
            assertThat(browser.texts("td .leader")).hasSize(4);
            // Warnings may follow, such as that of another test's Redis replica.
            assertThat(browser.texts(".verdict h2, .verdict p"))
                .startsWith(
                    cluster.flotilla("status").output().lines().limit(2).toArray(String[]::new));
            assertThat(browser.texts(".problem"))
                .contains("node n3 is unreachable")
                .containsExactlyElementsOf(
                    cluster
                        .status()
                        .get("problems")
                        .valueStream()
                        .map(JsonNode::asString)
                        .toList());
          });
      assertThat(browser.text("#verdict")).endsWith(": degraded");
      assertThat(browser.texts(".remedy code")).contains("flotilla node replace n3");
    } finally {
      cluster.start(3);
    }
    awaitText("#verdict", ": ok");
    awaitText("#events", "n3 is connected to n1, n2 again");
  }

  @Test
  void pageIsNotBlankBeforeTheFirstStatus() {
    browser.block("*/console/state*");
    try {
      browser.openLoggedOut(cluster.consoleUrl(1));
      awaitText("#waiting", "Waiting for the cluster's status");
    } finally {
      browser.block();
    }
    browser.enterToken(ZonedCluster.TOKEN);
    browser.awaitElement("#verdict");
    assertThat(browser.texts("#waiting")).isEmpty();
  }

  @Test
  void lostQuorumShowsNoLeaderNoKeyCountAndNoReplacement() {
    browser.logIn(cluster.consoleUrl(1));
    cluster.kill(2);
    cluster.kill(3);
    try {
      awaitText(".verdict", "Metadata leader: none.");
      awaitText("#overview", "Shards up 0/3 Keys - Clients -");
      assertThat(browser.text(".remedy"))
          .contains("Recover from quorum loss")
          .doesNotContain("node replace");
      assertThat(cluster.flotilla("status").output())
          .contains("Metadata leader: none.")
          .containsPattern("-16383 +- ");
      awaitText("#load-gaps", "no data from n2, no data from n3");
    } finally {
      cluster.start(2);
      cluster.start(3);
    }
    awaitText("#verdict", ": ok");
  }

  @Test
  void loadCountsForwardedCommandsOnceAndShowsNoTextOfClients() throws IOException {
    browser.logIn(cluster.consoleUrl(2));
    browser.click("#period option[value='900']");
    for (int node = 1; node <= 3; node++) {
      try (RespSocket client =
          new RespSocket(cluster.port(node, Listener.PLAIN), TestTimeouts.WAIT)) {
        client.call("SET", "CANARY", "CANARY value");
        client.call("CANARY");
        client.call("EVAL", "return {err = redis.call('GET', KEYS[1])}", "1", "CANARY");
        for (int i = 0; i < 50; i++) {
          assertThat(client.call("LLEN", "CANARY")).contains("WRONGTYPE");
        }
      }
    }
    await()
        .untilAsserted(() -> {
          assertThat(browser.texts("#top-commands tr")).anyMatch(row -> row.matches("LLEN .* 150"));
          assertThat(browser.texts("#error-codes tr"))
              .anyMatch(row -> row.matches("WRONGTYPE .* 150"))
              .anyMatch(row -> row.matches("other .* 3"));
          assertThat(browser.text("#slowest-commands")).containsPattern("LLEN [0-9.]+ [µm]?s ");
          assertThat(browser.text("#busiest-shards"))
              .containsPattern("Shard \\d \\(n\\d\\) \\S+ \\S+% 100%");
        });
    assertThat(browser.text("body")).doesNotContainIgnoringCase("CANARY");
  }

  @Test
  void pageReconnectsWhenItsOwnNodeReturns() {
    browser.logIn(cluster.consoleUrl(2));
    cluster.kill(2);
    try {
      awaitText("#connection", "No connection to n2. Reconnecting");
      assertThat(browser.script("return document.querySelector('#connection a').href"))
          .isEqualTo(cluster.consoleUrl(1));
    } finally {
      cluster.start(2);
    }
    awaitText("#source", "Live from n2");
    awaitText("#verdict", ": ok");
    assertThat(browser.text("#connection")).isEmpty();
  }

  @Test
  void slotMoveIsShownWhileItRunsAndAfterward() {
    browser.logIn(cluster.consoleUrl(1));
    Object unused =
        browser.script(
            """
            new MutationObserver(() => {
              if (document.querySelector('.range.moving') && document.querySelector('#operations progress')) {
                window.seen = document.querySelector('#slots').innerText + document.querySelector('#operations').innerText;
              }
            }).observe(document.body, {childList: true, subtree: true});
            """);
    // A move can end between two updates of the page, so the slots go back and forth.
    AtomicInteger moves = new AtomicInteger();
    await()
        .pollInterval(Duration.ofMillis(600))
        .until(() -> {
          cluster.run("slots", "move", "0-4999", "--to", "" + moves.incrementAndGet() % 2);
          return browser.script("return window.seen") != null;
        });
    assertThat(browser.script("return window.seen"))
        .asString()
        .containsPattern("-4999 moving from shard \\d to shard \\d")
        .contains("of 5,000 slots", "remaining", "flotilla operations cancel");
    awaitText(
        "#operations li:first-child",
        "move slots 0-4999 to shard " + moves.get() % 2 + " done 5,000 of 5,000 slots");
    assertThat(browser.texts(".range.moving")).isEmpty();
    assertThat(browser.texts(".range[title^='Slots 0-']")).containsExactly("" + moves.get() % 2);
  }

  @Test
  void historyHasLoadAndBackupsButNoKeysOrValues() {
    cluster.run("snapshot");
    cluster.run("backup", "backup.rdb");
    browser.logIn(cluster.consoleUrl(3));
    awaitText("#events", "A backup through n1 finished");
    awaitText("#events", "n2 took ");
    try (RedisClusterClient client =
        RedisClusterClient.create(new HostAndPort("127.0.0.1", cluster.port(1, Listener.CLIENT)))) {
      await()
          .ignoreExceptions()
          .untilAsserted(() -> {
            client.set("CANARY-key", "CANARY-value");
            client.get("CANARY-key");
            assertThat(browser.texts("figure"))
                .filteredOn(figure -> !figure.matches(".*(Errors|Evictions|GC).*"))
                .hasSize(8)
                .allMatch(legend -> legend.matches(".*n\\d (0\\.)?0*[1-9].*"));
          });
    }
    assertThat(
            browser.script(
                """
                const headers = {Authorization: 'Bearer ' + arguments[0]};
                const get = path => fetch('console/' + path, {headers}).then(reply => reply.text());
                return Promise.all([get('state'), get('history?seconds=0&workload=900')]);
                """,
                ZonedCluster.TOKEN))
        .asString()
        .contains("cluster_id", "commands_per_second")
        .doesNotContain("CANARY", ZonedCluster.TOKEN);
  }

  @Test
  void pageWorksByKeyboardAtPhoneWidthInBothThemes() {
    browser.logIn(cluster.consoleUrl(1));
    browser.resize(360, 740);
    try {
      await()
          .until(
              () -> browser.script("return document.documentElement.scrollWidth"),
              width -> Objects.equals(width, 360L));
      for (int i = 0; i < 20 && browser.texts(".matrix button:focus").isEmpty(); i++) {
        browser.type(Keys.TAB);
      }
      browser.type(Keys.ARROW_RIGHT);
      browser.type(Keys.ARROW_RIGHT);
      browser.type(Keys.ENTER);
      awaitText("#shard", "flotilla transfer-leader 1 --to NODE");
      String before = browser.text("#nodes");
      await("an update").until(() -> !browser.text("#nodes").equals(before));
      assertThat(browser.texts(".matrix button:focus")).containsExactly("1");
    } finally {
      browser.resize(1280, 900);
    }
    browser.prefer("dark");
    await().until(this::colorScheme, "dark"::equals);
    browser.click("#theme");
    assertThat(colorScheme()).isEqualTo("light");
  }

  private String colorScheme() {
    return String.valueOf(browser.script("return getComputedStyle(document.body).colorScheme"));
  }

  private void awaitText(String selector, String expected) {
    await().untilAsserted(() -> assertThat(browser.text(selector)).contains(expected));
  }
}
