"""The servers that count_jobs.py compares, each with three data nodes, and the HAProxy in front of them."""
import binascii
import itertools
import os
import signal
import subprocess

import compare
from compare import PATIENCE_SECONDS, ask, wait_until

PLAIN_OFFSET = 500
SENTINEL_OFFSET = 600
PROXY_OFFSET = 700
ANCHOR_SLOTS = {0: 0, 2: 4096}


def kill(port):
    os.kill(int(ask(port, "INFO", "server").split("process_id:")[1].split()[0]), signal.SIGKILL)


class Flotilla(compare.Flotilla):
    """Every node serves, so HAProxy only checks that the plain port is open."""

    health_check = ""

    def __init__(self, directory, port, shards, database):
        super().__init__(directory, port)
        self.shards = shards
        self.database = database
        self.backends = [each + PLAIN_OFFSET for each in self.ports]
        keys = map(str, itertools.count())
        self.anchor_key = next(key for key in keys if binascii.crc_hqx(key.encode(), 0) % 16384 == ANCHOR_SLOTS[database])

    def start(self):
        self.flotilla("up", "--plain", "--shards", str(self.shards), "--port", str(self.ports[0]), "--timeout", f"{PATIENCE_SECONDS}s")

    def leader(self):
        """Returns the client port of the node that leads the database's shard, or the first of its shards."""
        return wait_until("a node leads", lambda: next((port for port in self.ports if ask(port, "EXISTS", self.anchor_key) == "0"), None))


class FlotillaAcrossShards(Flotilla):
    """Database 0 is split over three shards."""

    def __init__(self, directory, port):
        super().__init__(directory, port, shards=3, database=0)


class FlotillaAtSurvivor(Flotilla):
    """All clients use the last node, which is never killed."""

    def __init__(self, directory, port):
        super().__init__(directory, port, shards=1, database=0)
        self.backends = self.backends[-1:]

    def leader(self):
        while (port := super().leader()) == self.ports[-1]:
            self.flotilla("transfer-leader", "0", "--to", "n1")
        return port


class RedisWithSentinel:
    """A master, two replicas and three Sentinels, which suspect a master after 1 s instead of 30 s. HAProxy looks for the master."""

    database = 0
    health_check = "option tcp-check\ntcp-check send INFO\\ replication\\r\\n\ntcp-check expect string role:master"

    def __init__(self, directory, port):
        self.directory = directory
        self.backends = range(port, port + 3)
        self.sentinels = [each + SENTINEL_OFFSET for each in self.backends]
        self.processes = []

    def launch(self, port, settings, *options):
        directory = self.directory / str(port)
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "redis.conf").write_text(f"bind 127.0.0.1\nport {port}\n{settings}\n")
        self.processes.append(subprocess.Popen(["redis-server", "redis.conf", *options], cwd=directory, stdout=subprocess.DEVNULL))
        wait_until("redis-server responds", lambda: ask(port, "PING") == "PONG")

    def launch_server(self, port, master):
        self.launch(port, "appendonly yes\nrepl-diskless-sync-delay 0\n" + ("" if port == master else f"replicaof 127.0.0.1 {master}"))
        wait_until("the replica is in sync", lambda: port == master or "master_link_status:up" in ask(port, "INFO", "replication"))

    def start(self):
        for port in self.backends:
            self.launch_server(port, self.backends[0])
        settings = [f"monitor mymaster 127.0.0.1 {self.backends[0]} 2", "down-after-milliseconds mymaster 1000", "failover-timeout mymaster 5000"]
        for port in self.sentinels:
            self.launch(port, "\n".join(f"sentinel {setting}" for setting in settings), "--sentinel")
        wait_until("the Sentinels know each other", lambda: all("slaves=2,sentinels=3" in ask(port, "INFO") for port in self.sentinels))

    def leader(self):
        def agreed():
            named = {ask(port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster").split()[1] for port in self.sentinels}
            port = int(named.pop())
            return not named and ask(port, "ROLE").startswith("master") and port

        return wait_until("the Sentinels name one master", agreed)

    def revive(self, port):
        """Restarts a server as a replica. As a master it would attract clients, and lose their writes, until a Sentinel demotes it."""
        self.launch_server(port, self.leader())

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()


class Proxy:
    """HAProxy in TCP mode, with round-robin balancing."""

    def __init__(self, directory, port, server):
        self.url = f"redis://127.0.0.1:{port}/{server.database}"
        lines = [
            "listen redis",
            f"bind 127.0.0.1:{port}",
            "mode tcp",
            "maxconn 1000",
            "option redispatch 1",
            "timeout connect 1s",
            "timeout client 1h",
            "timeout server 1h",
            server.health_check,
            *(f"server n{each} 127.0.0.1:{each} check inter 250ms fall 2 rise 1" for each in server.backends),
        ]
        (directory / "haproxy.cfg").write_text("\n".join(lines) + "\n")
        with open(directory / "haproxy.log", "w") as log:
            self.process = subprocess.Popen(["haproxy", "-db", "-f", directory / "haproxy.cfg"], stdout=log, stderr=log)

    def close(self):
        self.process.kill()
        self.process.wait()
