"""Measures what applications see when a leader is killed and restarted, on Flotilla and on Redis Cluster. Started by `run`.

An application is a program with the arguments LIBRARY MODE KEY PORT…. Every 50 ms it sends INCR and GET of its key, and prints a line for
each: `incr N`, `get VALUE`, `get nil` or `error MESSAGE`. The modes `leaders` and `replicas` select where it reads; `once` disables the
library's retries. All keys are in one slot and all applications run concurrently, so they all see the same failure.
"""
import argparse
import collections
import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
BUILT = ROOT / "target/clients"
TAG = "{clients}"
DOWN_SECONDS = 15
AFTER_SECONDS = 10
PATIENCE_SECONDS = 180

JAVA = [os.environ["JAVA_HOME"] + "/bin/java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{BUILT}:{BUILT}/jars/*", "WithJava"]
NODE = ["node", HERE / "with_node.js"]
LIBRARIES = {
    "redis-py": ([sys.executable, HERE / "with_python.py"], ["leaders", "replicas", "once"]),
    "go-redis": ([BUILT / "with_go"], ["leaders", "replicas", "once"]),
    "ioredis": (NODE, ["leaders", "replicas", "once"]),
    "node-redis": (NODE, ["leaders", "replicas"]),
    "Lettuce": (JAVA, ["leaders", "replicas", "once"]),
    "Jedis": (JAVA, ["leaders", "once"]),
}


def ask(port, *words):
    return subprocess.run(["redis-cli", "-p", str(port), *words], capture_output=True, text=True, timeout=PATIENCE_SECONDS).stdout.strip()


def wait_until(what, condition):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (result := condition()):
        if time.monotonic() > deadline:
            sys.exit(f"timed out waiting until {what}")
        time.sleep(0.2)
    return result


class Flotilla:
    """One shard on three nodes: a master and two replicas."""

    def __init__(self, directory, port):
        self.directory = directory
        self.ports = range(port, port + 3)

    def flotilla(self, *words):
        subprocess.run([ROOT / "bin/flotilla", *words, "--dir", self.directory], check=True, stdout=subprocess.DEVNULL)

    def start(self):
        self.flotilla("up", "--shards", "1", "--port", str(self.ports[0]), "--timeout", f"{PATIENCE_SECONDS}s")

    def revive(self, _port):
        self.start()

    def close(self):
        self.flotilla("down", "--force")


class RedisCluster:
    """Three masters with two replicas each. The node timeout is lowered from the default 15 s to 2 s."""

    def __init__(self, directory, port):
        self.directory = directory
        self.ports = range(port, port + 9)
        self.servers = []

    def start(self):
        for port in self.ports:
            self.revive(port)
        ask(self.ports[0], "--cluster", "create", *(f"127.0.0.1:{port}" for port in self.ports), "--cluster-replicas", "2", "--cluster-yes")
        wait_until("every node lists all nodes", lambda: all(ask(port, "CLUSTER", "SLOTS").count("127.0.0.1") == 9 for port in self.ports))

    def revive(self, port):
        directory = self.directory / str(port)
        directory.mkdir(parents=True, exist_ok=True)
        options = f"""--bind 127.0.0.1 --port {port} --cluster-port {port + 100} --cluster-enabled yes --cluster-node-timeout 2000
            --cluster-require-full-coverage no --appendonly yes --repl-diskless-sync-delay 0 --repl-ping-replica-period 1"""
        self.servers.append(subprocess.Popen(["redis-server", *options.split()], cwd=directory, stdout=subprocess.DEVNULL))
        wait_until("redis-server responds", lambda: ask(port, "PING") == "PONG")

    def close(self):
        for server in self.servers:
            server.kill()
            server.wait()


class Application:
    """One client process and its output lines, as (time, first word, rest)."""

    def __init__(self, library, mode, ports):
        self.name = f"{library}, {mode}"
        self.lines = []
        command = [*LIBRARIES[library][0], library, mode, TAG + library + mode, *map(str, ports)]
        with open(BUILT / f"{library}-{mode}.log", "w") as log:
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        for line in self.process.stdout:
            word, _, rest = line.strip().partition(" ")
            self.lines.append((time.monotonic(), word, rest))

    def is_warm(self):
        if self.process.poll() is not None:
            sys.exit(f"{self.name} exited; see its log in {BUILT}")
        return len(self.since(0, "incr")) >= 20

    def since(self, began, word):
        return [(at, rest) for at, first, rest in self.lines if at >= began and first == word]

    def figures(self, began):
        """Returns the number of errors, the number of reads that missed the key, and the longest time without a write."""
        times = [began, *(at for at, _ in self.since(began, "incr")), time.monotonic()]
        pause = max(later - earlier for earlier, later in zip(times, times[1:]))
        return [len(self.since(began, "error")), sum(value == "nil" for _, value in self.since(began, "get")), f"{pause:.1f} s"]

    def close(self):
        self.process.kill()
        self.process.wait()


def leader_of(cluster):
    return wait_until("the slot has a leader", lambda: next((port for port in cluster.ports if ask(port, "EXISTS", TAG) == "0"), None))


def kill_and_revive(cluster):
    port = leader_of(cluster)
    os.kill(int(ask(port, "INFO", "server").split("process_id:")[1].split()[0]), signal.SIGKILL)
    time.sleep(DOWN_SECONDS)
    cluster.revive(port)
    time.sleep(AFTER_SECONDS)


def close_with_writes_unanswered(cluster):
    """Closes connections with writes in flight. If an application sees no error, its library resends such writes."""
    port = leader_of(cluster)
    ask(port, "CLIENT", "PAUSE", "5000", "WRITE")
    time.sleep(1.5)
    ask(port, "CLIENT", "KILL", "TYPE", "normal")
    ask(port, "CLIENT", "UNPAUSE")
    time.sleep(3)


def measure(cluster, libraries):
    with contextlib.ExitStack() as running:
        running.callback(cluster.close)
        cluster.start()
        applications = [
            running.enter_context(contextlib.closing(Application(library, mode, cluster.ports)))
            for library in libraries
            for mode in LIBRARIES[library][1]
        ]
        wait_until("all applications write", lambda: all(each.is_warm() for each in applications))
        killed = time.monotonic()
        kill_and_revive(cluster)
        rows = [[each.name, *each.figures(killed)] for each in applications]
        errors = collections.Counter((each.name, what[:120]) for each in applications for _, what in each.since(killed, "error"))
        closed = time.monotonic()
        close_with_writes_unanswered(cluster)
        print(f"\n# {type(cluster).__name__}\n\n| application | errors | reads that missed the key | longest pause | resends writes |")
        for row, each in zip(rows, applications):
            again = "no" if each.since(closed, "error") else "yes" if each.since(time.monotonic() - 2, "incr") else "hangs"
            print("|", " | ".join(map(str, [*row, again])), "|")
        for (name, what), count in errors.items():
            print(f"{count:5} {name}: {what}")


def main():
    parser = argparse.ArgumentParser(prog="bench/clients/run", description=__doc__)
    parser.add_argument("--port", type=int, default=23500, help="first of the 500 loopback ports to use")
    parser.add_argument("--library", action="append", choices=LIBRARIES, help="test only this library; may be repeated")
    arguments = parser.parse_args()
    for kind in Flotilla, RedisCluster:
        with tempfile.TemporaryDirectory(prefix="flotilla-clients-") as directory:
            measure(kind(pathlib.Path(directory) / "cluster", arguments.port), arguments.library or LIBRARIES)


if __name__ == "__main__":
    main()
