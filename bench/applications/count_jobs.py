"""Counts the jobs that frameworks lose or run twice while leaders are killed, on Flotilla and on Redis with Sentinel.

Started by `count-jobs`.

An application gets its server from REDIS_URL, has no other settings, and appends lines to the file LEDGER. In the role `produce` it
submits a job every INTERVAL_MILLIS, and records `sent JOB` once the framework has accepted it, or `error MESSAGE`. In the role `work` it
records `ran JOB` for each execution. A cache or a session store has the role `check` instead, which reads the jobs back at the end.

A job is lost if it was sent and has not run when a restarted worker falls idle. All applications see the same failures.
"""
import argparse
import collections
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import servers
from compare import ask, wait_until

HERE = pathlib.Path(__file__).resolve().parent
BUILT = HERE.parent.parent / "target/applications"
INTERVAL_MILLIS = 50
# RQ forks for each job, so one worker runs only a few per second.
RQ_INTERVAL_MILLIS = 400
DOWN_SECONDS = 5
UP_SECONDS = 3
STUCK_SECONDS = 10
# BullMQ takes up to a minute to notice a stalled job.
IDLE_SECONDS = 70

JAVA = [os.environ["JAVA_HOME"] + "/bin/java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{BUILT}:{BUILT}/jars/*"]


def roles(*command, second="work"):
    return {role: [*command, role] for role in ("produce", second)}


FRAMEWORKS = {
    "Celery": roles(sys.executable, HERE / "with_celery.py"),
    "RQ": roles(sys.executable, HERE / "with_rq.py"),
    "Sidekiq": {"produce": ["ruby", HERE / "with_sidekiq.rb"], "work": ["sidekiq", "-r", HERE / "with_sidekiq.rb"]},
    "BullMQ": roles("node", HERE / "with_bullmq.js"),
    "django-redis": roles(sys.executable, HERE / "with_django.py", second="check"),
    "spring-session": roles(*JAVA, "WithSpringSession", second="check"),
}
SERVERS = {
    "flotilla-1": ("Flotilla, database 0 on one shard", lambda directory, port: servers.Flotilla(directory, port, shards=1, database=0)),
    "flotilla-3": ("Flotilla, database 2 on three shards", lambda directory, port: servers.Flotilla(directory, port, shards=3, database=2)),
    "flotilla-split": ("Flotilla, database 0 on three shards", servers.FlotillaAcrossShards),
    "flotilla-survivor": ("Flotilla, with all clients at a node that survives", servers.FlotillaAtSurvivor),
    "sentinel": ("Redis with Sentinel", servers.RedisWithSentinel),
}


class Application:
    """One framework's processes and its ledger."""

    def __init__(self, name, url, logs):
        self.name = name
        self.roles = FRAMEWORKS[name]
        self.logs = logs
        self.ledger = logs / f"{name}.ledger"
        self.ledger.touch()
        interval = RQ_INTERVAL_MILLIS if name == "RQ" else INTERVAL_MILLIS
        self.environment = dict(os.environ, REDIS_URL=url, LEDGER=self.ledger, INTERVAL_MILLIS=str(interval))
        self.restarts = 0
        self.processes = {role: self.launch(role) for role in self.roles if role != "check"}

    def launch(self, role):
        with open(self.logs / f"{self.name}-{role}.log", "a") as log:
            return subprocess.Popen(self.roles[role], env=self.environment, stdout=log, stderr=log, start_new_session=True)

    def stop(self, role):
        process = self.processes.pop(role)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def supervise(self):
        """Restarts a worker that has exited, as a service manager would."""
        for role, process in list(self.processes.items()):
            if process.poll() is None:
                continue
            if role != "work" or not self.recorded("ran"):
                sys.exit(f"{self.name} exited; see its logs in {self.logs}")
            self.restart_worker()

    def restart_worker(self):
        self.stop("work")
        self.processes["work"] = self.launch("work")
        self.restarts += 1

    def recorded(self, word):
        lines = (line.partition(" ") for line in self.ledger.read_text().splitlines())
        return collections.Counter(rest for first, _, rest in lines if first == word)

    def progress(self):
        self.supervise()
        return [self.recorded(word).total() for word in ("sent", "ran")[: len(self.processes)]]

    def missing(self):
        return len(self.recorded("sent").keys() - self.recorded("ran").keys())

    def stop_producing(self):
        self.stop("produce")
        if "check" in self.roles and self.launch("check").wait() != 0:
            sys.exit(f"{self.name} could not read its jobs; see its logs in {self.logs}")

    def figures(self):
        twice = sum(count > 1 for count in self.recorded("ran").values())
        return [self.name, len(self.recorded("sent")), self.missing(), twice, self.recorded("error").total(), self.restarts]

    def close(self):
        for role in list(self.processes):
            self.stop(role)


def supervise(applications, seconds):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        time.sleep(0.5)
        for each in applications:
            each.supervise()


def await_progress(applications):
    before = [each.progress() for each in applications]
    for each, counts in zip(applications, before):
        wait_until(f"{each.name} sends jobs", lambda: each.progress()[0] > counts[0])


def drain(workers, idle_seconds):
    """Waits until all jobs have run, or none has for that long."""
    missing, changed = None, time.monotonic()
    while missing != 0 and time.monotonic() - changed < idle_seconds:
        supervise(workers, 2)
        if (now := sum(each.missing() for each in workers)) != missing:
            missing, changed = now, time.monotonic()


def measure(name, directory, arguments):
    title, create = SERVERS[name]
    logs = BUILT / name
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir()
    with contextlib.ExitStack() as running:
        server = running.enter_context(contextlib.closing(create(directory, arguments.port)))
        server.start()
        proxy_port = arguments.port + servers.PROXY_OFFSET
        proxy = running.enter_context(contextlib.closing(servers.Proxy(logs, proxy_port, server)))
        wait_until("HAProxy finds the server", lambda: all(ask(proxy_port, "DEL", "ready") == "0" for _ in server.backends))
        applications = [
            running.enter_context(contextlib.closing(Application(each, proxy.url, logs))) for each in arguments.framework or FRAMEWORKS
        ]
        for each in applications:
            wait_until(f"{each.name} runs jobs; see its logs in {logs}", lambda: all(each.progress()))
        for _ in range(arguments.kills):
            leader = server.leader()
            servers.kill(leader)
            supervise(applications, DOWN_SECONDS)
            server.revive(leader)
            await_progress(applications)
            supervise(applications, UP_SECONDS)
        for each in applications:
            each.stop_producing()
        workers = [each for each in applications if "work" in each.roles]
        drain(workers, STUCK_SECONDS)
        # A Celery worker can stop consuming after it reconnects. The jobs that wait for it are not lost.
        for each in workers:
            if each.missing():
                each.restart_worker()
        drain(workers, IDLE_SECONDS)
        print(f"\n# {title}, {arguments.kills} kills\n\n| framework | jobs sent | lost | run twice | errors when sending | worker restarts |")
        for each in applications:
            print("|", " | ".join(map(str, each.figures())), "|")
        for each in applications:
            for message, count in each.recorded("error").most_common(3):
                print(f"{count:5} {each.name}: {message[:120]}")


def main():
    parser = argparse.ArgumentParser(prog="bench/applications/count-jobs", description=__doc__)
    parser.add_argument("--port", type=int, default=24500, help="first of the 701 loopback ports to use")
    parser.add_argument("--kills", type=int, default=10, help="number of leaders to kill on each server")
    parser.add_argument("--framework", action="append", choices=FRAMEWORKS, help="test only this framework; may be repeated")
    parser.add_argument("--server", action="append", choices=SERVERS, help="test only this server; may be repeated")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    for name in arguments.server or SERVERS:
        with tempfile.TemporaryDirectory(prefix="flotilla-frameworks-") as directory:
            measure(name, pathlib.Path(directory) / "cluster", arguments)


if __name__ == "__main__":
    main()
