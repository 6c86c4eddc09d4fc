package io.flotilla.node.sentinel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.commands.SentinelSupport;
import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.resp.ReplyMemoryLimit;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.resp.RespServer;
import io.flotilla.node.resp.SocketSettings;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.testing.TestTimeouts;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Checks the bytes that Sentinel clients receive. The shapes are those of redis-server --sentinel.
 */
final class SentinelTest {
  private static final String ADDRESS = "*2|$8|10.0.0.1|$4|7501|";

  private final List<AutoCloseable> opened = new ArrayList<>();
  private MonitoredCluster cluster = new MonitoredCluster(FeatureLevel.PLAIN_CLIENTS);
  private final TestNode node = TestNode.leading(1);
  private int port;

  private void start(@Nullable String password, int maxClients) throws IOException {
    Sentinel sentinel =
        Sentinel.following(
            cluster.monitor(2),
            new Sentinel.Settings(List.of("mymaster", "jobs"), password, maxClients, 7602),
            new SentinelSupport(node.context, node));
    RespServer server =
        RespServer.start(
            new RespServer.Options(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                1,
                Sentinel.REQUEST_LIMITS,
                RequestMemoryLimit.of(new HeapPlan(512 << 20)),
                new ReplyMemoryLimit(new MemoryPool(192 << 20)),
                password == null,
                new SocketSettings(),
                PortTls.PLAIN,
                TestDescriptors.ample().clients()),
            sentinel);
    opened.add(server);
    port = server.address().getPort();
    cluster.advance(1_000);
  }

  private Client startAndConnect() throws IOException {
    start(null, 10);
    return new Client();
  }

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable each : opened.reversed()) {
      each.close();
    }
    node.close();
  }

  /** Sends inline commands, and returns each reply with "|" in place of the line ends. */
  private final class Client {
    private final Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
    private final InputStream in = new BufferedInputStream(socket.getInputStream());

    Client() throws IOException {
      opened.add(socket);
      socket.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
    }

    void send(String command) throws IOException {
      socket.getOutputStream().write(Ascii.bytes(command + "\r\n"));
    }

    String call(String command) throws IOException {
      send(command);
      return read();
    }

    String read() throws IOException {
      StringBuilder reply = new StringBuilder();
      for (int c = in.read(); c != '\n'; c = in.read()) {
        if (c < 0) {
          return "closed";
        }
        reply.append(c == '\r' ? '|' : (char) c);
      }
      char type = reply.charAt(0);
      int count =
          "$=*%>".indexOf(type) < 0 ? -1 : Integer.parseInt(reply, 1, reply.length() - 1, 10);
      if (count >= 0 && (type == '$' || type == '=')) {
        return reply + Ascii.text(in.readNBytes(count + 2)).replace("\r\n", "|");
      }
      for (int i = 0; i < (type == '%' ? 2 * count : count); i++) {
        reply.append(read());
      }
      return reply.toString();
    }
  }

  @Test
  void everyConfiguredNameMeansTheMaster() throws IOException {
    Client client = startAndConnect();

    assertThat(client.call("SENTINEL get-master-addr-by-name mymaster")).isEqualTo(ADDRESS);
    assertThat(client.call("sentinel GET-PRIMARY-ADDR-BY-NAME jobs")).isEqualTo(ADDRESS);
    assertThat(client.call("SENTINEL MASTERS"))
        .startsWith("*2|*40|$4|name|$8|mymaster|")
        .contains("$4|name|$4|jobs|");
    assertThat(client.call("SENTINEL MASTER jobs"))
        .contains(
            "|port|$4|7501|",
            "|flags|$6|master|",
            "|num-other-sentinels|$1|2|",
            "|config-epoch|$1|1|");
    assertThat(client.call("SENTINEL SENTINELS jobs"))
        .startsWith("*2|*28|")
        .contains("|7601|", "|7603|", "|flags|$8|sentinel|")
        .doesNotContain("|7602|");
    assertThat(client.call("SENTINEL REPLICAS jobs"))
        .startsWith("*2|*42|")
        .contains(
            "|10.0.0.1:7502|", "|10.0.0.1:7503|", "|flags|$5|slave|", "|master-port|$4|7501|");
    assertThat(client.call("SENTINEL SLAVES jobs")).startsWith("*2|*42|");
    assertThat(client.call("SENTINEL MYID")).isEqualTo("$40|" + MonitoredCluster.id(2).hex() + "|");
    assertThat(client.call("SENTINEL CKQUORUM jobs")).startsWith("+OK 3 usable Sentinels.");
    assertThat(client.call("ROLE")).isEqualTo("*2|$8|sentinel|*2|$8|mymaster|$4|jobs|");
    assertThat(client.call("INFO"))
        .contains(
            "|redis_mode:sentinel|",
            "|master1:name=jobs,status=ok,address=10.0.0.1:7501,slaves=2,sentinels=3|");
    assertThat(client.call("INFO server")).contains("# Server").doesNotContain("# Sentinel");
  }

  @Test
  void resp3HasMapsAndAllowsCommandsWhileSubscribed() throws IOException {
    Client client = startAndConnect();

    assertThat(client.call("HELLO 3 SETNAME app")).startsWith("%6|").contains("|mode|$8|sentinel|");
    assertThat(client.call("CLIENT GETNAME")).isEqualTo("$3|app|");
    assertThat(client.call("SUBSCRIBE +switch-master"))
        .isEqualTo(">3|$9|subscribe|$14|+switch-master|:1|");
    assertThat(client.call("SENTINEL MASTER mymaster")).startsWith("%20|");
    assertThat(client.call("SENTINEL GET-MASTER-ADDR-BY-NAME other")).isEqualTo("_|");
  }

  @Test
  void failoverIsAnnouncedForEveryNameToChannelsAndPatterns() throws IOException {
    Client channel = startAndConnect();
    Client pattern = new Client();
    Client other = new Client();
    assertThat(channel.call("SUBSCRIBE +switch-master")).endsWith(":1|");
    assertThat(pattern.call("PSUBSCRIBE *")).endsWith(":1|");
    assertThat(other.call("PSUBSCRIBE +sdown*")).endsWith(":1|");
    assertThat(other.call("ROLE")).startsWith("-ERR Can't execute 'role'");
    Client operator = new Client();

    assertThat(operator.call("SENTINEL FAILOVER mymaster")).isEqualTo("+OK|");
    assertThat(operator.call("SENTINEL FAILOVER mymaster")).startsWith("-INPROG ");
    cluster.advance(100);

    assertThat(channel.read())
        .isEqualTo("*3|$7|message|$14|+switch-master|$36|mymaster 10.0.0.1 7501 10.0.0.1 7502|");
    assertThat(channel.read()).endsWith("|jobs 10.0.0.1 7501 10.0.0.1 7502|");
    assertThat(pattern.read()).startsWith("*4|$8|pmessage|$1|*|$14|+switch-master|$36|mymaster ");
    assertThat(other.call("PING")).isEqualTo("*2|$4|pong|$0||");
    assertThat(other.call("PUNSUBSCRIBE")).isEqualTo("*3|$12|punsubscribe|$7|+sdown*|:0|");
    assertThat(other.call("PING")).isEqualTo("+PONG|");
  }

  @Test
  void silentMasterIsFlaggedAsDown() throws IOException {
    Client client = startAndConnect();
    cluster.isolated.add(2);
    cluster.advance(1_500);

    assertThat(client.call("SENTINEL MASTER jobs")).contains("|s_down,master|");
    assertThat(client.call("SENTINEL CKQUORUM jobs")).startsWith("-NOQUORUM 1 usable Sentinels.");
    assertThat(client.call("SENTINEL FAILOVER jobs")).startsWith("-NOGOODSLAVE ");
  }

  @Test
  void badCommandsGetErrorsAndKeepTheConnection() throws IOException {
    Client client = startAndConnect();

    assertThat(client.call("SENTINEL GET-MASTER-ADDR-BY-NAME other")).isEqualTo("*-1|");
    for (String subcommand : List.of("MASTER", "REPLICAS", "SENTINELS", "CKQUORUM", "FAILOVER")) {
      assertThat(client.call("SENTINEL " + subcommand + " other"))
          .isEqualTo("-ERR No such master with that name|");
      assertThat(client.call("SENTINEL " + subcommand))
          .startsWith("-ERR wrong number of arguments for 'sentinel|");
    }
    for (String change : List.of("SET jobs quorum 1", "MONITOR x 10.0.0.2 1 2", "REMOVE jobs")) {
      assertThat(client.call("SENTINEL " + change)).startsWith("-ERR ").contains("sentinel.names");
    }
    assertThat(client.call("SENTINEL"))
        .isEqualTo("-ERR wrong number of arguments for 'sentinel' command|");
    assertThat(client.call("SENTINEL x"))
        .isEqualTo("-ERR unknown subcommand 'x'. Try SENTINEL HELP.|");
    assertThat(client.call("GET k"))
        .isEqualTo("-ERR unknown command 'GET', with args beginning with: 'k' |");
    assertThat(client.call("PUBLISH +switch-master x")).startsWith("-ERR Only HELLO messages");
    assertThat(client.call("HELLO 4")).startsWith("-NOPROTO ");
    assertThat(client.call("HELLO 3 AUTH default")).startsWith("-ERR Syntax error in HELLO option");
    assertThat(client.call("AUTH secret"))
        .startsWith("-ERR AUTH <password> called without any password");
    assertThat(client.call("QUIT")).isEqualTo("+OK|");
    assertThat(client.read()).isEqualTo("closed");
  }

  @Test
  void passwordIsRequiredIfSet() throws IOException {
    start("secret", 10);
    Client client = new Client();

    assertThat(client.call("SENTINEL MASTERS")).startsWith("-NOAUTH ");
    assertThat(client.call("SUBSCRIBE x")).startsWith("-NOAUTH ");
    assertThat(client.call("HELLO 3")).startsWith("-NOAUTH ");
    assertThat(client.call("AUTH secre")).startsWith("-WRONGPASS ");
    assertThat(client.call("AUTH ann secret")).startsWith("-WRONGPASS ");
    assertThat(client.call("AUTH secret")).isEqualTo("+OK|");
    assertThat(client.call("SENTINEL GET-MASTER-ADDR-BY-NAME jobs")).isEqualTo(ADDRESS);
    assertThat(new Client().call("HELLO 3 AUTH default secret")).startsWith("%6|");
  }

  @Test
  void namedUsersHaveTheClustersPasswordsAndPermissions() throws IOException {
    start("secret", 10);
    RespClient admin = node.connect();
    opened.add(admin);
    admin.expect(
        "ACL SETUSER app on >pw &+switch-master +subscribe +acl|whoami +sentinel|get-master-addr-by-name",
        "OK");
    Client client = new Client();
    Client subscriber = new Client();

    assertThat(client.call("AUTH default pw")).startsWith("-WRONGPASS ");
    assertThat(client.call("AUTH app secret")).startsWith("-WRONGPASS ");
    assertThat(client.call("AUTH app pw")).isEqualTo("+OK|");
    assertThat(client.call("ACL WHOAMI")).isEqualTo("$3|app|");
    assertThat(client.call("SENTINEL GET-MASTER-ADDR-BY-NAME jobs")).isEqualTo(ADDRESS);
    assertThat(client.call("SENTINEL FAILOVER jobs"))
        .isEqualTo("-NOPERM User app has no permissions to run the 'sentinel|failover' command|");
    assertThat(client.call("PSUBSCRIBE *")).startsWith("-NOPERM ");
    assertThat(client.call("SUBSCRIBE +sdown")).startsWith("-NOPERM ");
    assertThat(admin.call("ACL LOG")).contains("sentinel|failover");
    assertThat(subscriber.call("HELLO 3 AUTH app pw")).startsWith("%6|");
    assertThat(subscriber.call("SUBSCRIBE +switch-master")).endsWith(":1|");

    admin.expect("ACL SETUSER app resetchannels", "OK");
    assertThat(subscriber.read()).isEqualTo("closed");
    admin.expect("ACL DELUSER app", "1");
    assertThat(client.read()).isEqualTo("closed");
  }

  @Test
  void userOfTheDataPortsCannotBypassThePassword() throws IOException {
    start("secret", 10);
    RespClient admin = node.connect();
    opened.add(admin);
    admin.expect("ACL SETUSER app on nopass ~* &* +@all", "OK");
    Client client = new Client();

    assertThat(client.call("AUTH app any")).startsWith("-WRONGPASS ");
    assertThat(client.call("SENTINEL FAILOVER jobs")).startsWith("-NOAUTH ");

    admin.expect("ACL SETUSER app +sentinel", "OK");
    assertThat(client.call("AUTH app any")).isEqualTo("+OK|");
  }

  @Test
  void silentReplicaIsFlaggedAndAnnounced() throws IOException {
    Client client = startAndConnect();
    client.call("HELLO 3");
    client.call("PSUBSCRIBE ?sdown");

    cluster.isolated.add(3);
    cluster.advance(1_500);
    assertThat(client.read())
        .contains("|+sdown|", "|slave 10.0.0.1:7503 10.0.0.1 7503 @ mymaster 10.0.0.1 7501|");
    assertThat(client.read()).contains("@ jobs");
    assertThat(client.call("SENTINEL REPLICAS jobs"))
        .containsOnlyOnce("|s_down,slave,disconnected|");

    cluster.isolated.clear();
    cluster.advance(1_500);
    assertThat(client.read()).contains("|-sdown|");
  }

  @Test
  void operatorsCanInspectSettingsCommandsAndClients() throws IOException {
    Client client = startAndConnect();
    Client subscriber = new Client();
    subscriber.call("CLIENT SETINFO lib-name ioredis");
    subscriber.call("SUBSCRIBE +switch-master");

    assertThat(client.call("SENTINEL CONFIG GET *")).startsWith("*14|$17|resolve-hostnames|");
    assertThat(client.call("SENTINEL CONFIG GET *-PORT announce-port"))
        .isEqualTo("*2|$13|announce-port|$4|7602|");
    assertThat(client.call("COMMAND COUNT")).isEqualTo(":15|");
    assertThat(client.call("COMMAND INFO get sentinel|myid"))
        .startsWith("*2|$-1|*10|$13|sentinel|myid|:2|*1|+admin|");
    assertThat(client.call("COMMAND DOCS")).startsWith("*30|");
    assertThat(client.call("SENTINEL HELP")).contains("|+REPLICAS name|");
    assertThat(client.call("INFO"))
        .contains(
            "|uptime_in_seconds:",
            "|used_cpu_sys:",
            "|pubsub_clients:1|",
            "|total_connections_received:2|");
    assertThat(client.call("CLIENT INFO")).contains(" flags=N ", " cmd=client|info user=default ");
    assertThat(client.call("CLIENT LIST TYPE pubsub"))
        .containsOnlyOnce("id=")
        .contains(" flags=P ", " sub=1 ", " lib-name=ioredis ");
    assertThat(client.call("CLIENT LIST ID x")).isEqualTo("-ERR Invalid client ID|");
    assertThat(client.call("CLIENT KILL USER default")).isEqualTo(":1|");
    assertThat(subscriber.read()).isEqualTo("closed");
  }

  @Test
  void belowLevel3ErrorNamesTheRemedy() throws IOException {
    cluster = new MonitoredCluster(FeatureLevel.PLAIN_CLIENTS - 1);
    Client client = startAndConnect();

    assertThat(cluster.monitor(2).view().hasAnswer()).isTrue();
    assertThat(client.call("SENTINEL MASTERS")).contains("flotilla upgrade finalize");
    assertThat(client.call("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"))
        .contains("flotilla upgrade finalize");
  }

  @Test
  void clientsAndSubscriptionsAreBounded() throws IOException {
    start(null, 1);
    Client client = new Client();
    String half = "x".repeat(SentinelSubscriptions.MAX_BYTES / 2 - 8);

    assertThat(client.call("SUBSCRIBE a" + half)).endsWith(":1|");
    assertThat(client.call("SUBSCRIBE a" + half)).endsWith(":1|");
    assertThat(client.call("PSUBSCRIBE b" + half)).startsWith("-ERR too many subscriptions");
    assertThat(new Client().read()).isEqualTo("-ERR max number of clients reached|");
  }

  @Test
  void longNamesAndSubscriptionsAreReservedUntilTheClientLeaves() throws IOException {
    Client client = startAndConnect();
    MemoryPool pool = node.context.pool();
    long before = pool.reservedBytes(MemoryUse.CONNECTIONS);

    assertThat(client.call("CLIENT SETNAME " + "n".repeat(4000))).isEqualTo("+OK|");
    assertThat(client.call("CLIENT SETINFO lib-name " + "l".repeat(4000))).isEqualTo("+OK|");
    assertThat(client.call("SUBSCRIBE " + "c".repeat(4000))).contains("subscribe");
    assertThat(pool.reservedBytes(MemoryUse.CONNECTIONS) - before).isGreaterThan(11_000);

    assertThat(client.call("QUIT")).isEqualTo("+OK|");
    await().until(() -> pool.reservedBytes(MemoryUse.CONNECTIONS) == before);
  }

  @Test
  void clientThatReadsNoRepliesIsDisconnected() throws IOException {
    Client client = startAndConnect();
    Client observer = new Client();
    assertThat(client.call("PING")).isEqualTo("+PONG|");

    assertThatIOException()
        .isThrownBy(() -> {
          while (true) {
            client.send("SENTINEL MASTERS");
          }
        });

    await()
        .untilAsserted(
            () -> assertThat(observer.call("INFO clients")).contains("connected_clients:1|"));
  }
}
