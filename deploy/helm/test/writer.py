"""Writes through the release's Services and checks the acknowledged writes. REDISCLI_AUTH is the password.

  writer.py write LEDGER SECONDS   writes until SIGTERM, appends each acknowledged key to the ledger, and prints pauses and errors;
                                   fails if a plain client has paused for longer than SECONDS
  writer.py verify LEDGER          fails unless every key in the ledger has its value
"""
import collections
import itertools
import os
import signal
import socket
import sys
import threading
import time

SERVICES = {"plain": "flotilla-plain.default.svc:6379", "cluster": "flotilla.default.svc:6379"}
HASH_TAGS = "bca"  # slots 3300, 7365 and 15495: one on each of three shards
WRITE_INTERVAL_SECONDS = 0.1
CONNECT_TIMEOUT_SECONDS = 1
REPLY_TIMEOUT_SECONDS = 10  # longer than a node's own deadlines, so that its errors are seen
FINISH_TIMEOUT_SECONDS = 90
VERIFY_BATCH = 500


class Connection:
    def __init__(self, address):
        host, port = address.rsplit(":", 1)
        with socket.create_connection((host, int(port)), CONNECT_TIMEOUT_SECONDS) as connection:
            connection.settimeout(REPLY_TIMEOUT_SECONDS)
            self.file = connection.makefile("rwb")
        self.call(f"AUTH {os.environ['REDISCLI_AUTH']}")

    def call(self, *commands):
        self.file.write("".join(f"{command}\r\n" for command in commands).encode())
        self.file.flush()
        return [self.reply() for _ in commands]

    def reply(self):
        line = self.file.readline().decode().strip()
        if not line:
            raise ConnectionResetError()
        return self.reply() if line[0] == "$" and line != "$-1" else line


class Writer(threading.Thread):
    """Ends only with an acknowledged write, so that a pause at the end is measured in full."""

    def __init__(self, kind, tag, ledger, stopping):
        super().__init__(daemon=True)
        self.kind, self.tag, self.ledger, self.stopping = kind, tag, ledger, stopping
        self.counts, self.longest_pause, self.finished = collections.Counter(), 0, False
        self.address, self.connection = SERVICES[kind], None

    def log(self, message):
        sys.stderr.write(f"{time.strftime('%T')} {self.kind} client {self.tag}: {message}\n")

    def set(self, key):
        """Returns the outcome's name."""
        address, self.address = self.address, SERVICES[self.kind]
        connection, self.connection = self.connection, None
        try:
            connection = connection or Connection(address)
            [reply] = connection.call(f"SET {key} {key}")
        except OSError:
            return "lost connections" if connection else "failed connects"
        if reply == "+OK":
            self.connection = connection
            return "writes"
        if reply.startswith("-MOVED") and self.kind == "cluster":
            self.address = reply.split()[2]
            return "redirects"
        self.log(reply)
        return "error replies"

    def run(self):
        run, last_write = time.time_ns(), time.monotonic()
        for number in itertools.count():
            key = f"{{{self.tag}}}{self.kind}:{run}:{number}"
            outcome = self.set(key)
            self.counts[outcome] += 1
            if outcome == "writes":
                self.ledger.write(f"{key}\n".encode())
                pause, last_write = time.monotonic() - last_write, time.monotonic()
                self.longest_pause = max(self.longest_pause, pause)
                if pause > 1:
                    self.log(f"resumed after {pause:.1f} s")
                if self.stopping.is_set():
                    self.finished = True
                    return
            time.sleep(WRITE_INTERVAL_SECONDS)


def write(path, max_pause):
    stopping = threading.Event()
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    with open(path, "ab", buffering=0) as ledger:
        writers = [Writer(kind, tag, ledger, stopping) for kind in SERVICES for tag in HASH_TAGS]
        for writer in writers:
            writer.start()
        signal.sigwait([signal.SIGTERM])
        stopping.set()
        deadline = time.monotonic() + FINISH_TIMEOUT_SECONDS
        for writer in writers:
            writer.join(max(0, deadline - time.monotonic()))
    for kind in SERVICES:
        own = [writer for writer in writers if writer.kind == kind]
        counts = sum((writer.counts for writer in own), collections.Counter())
        totals = ", ".join(f"{counts[name]} {name}" for name in ("writes", "error replies", "lost connections", "failed connects"))
        print(f"  {kind} clients: longest pause {max(writer.longest_pause for writer in own):.1f} s, {totals}")
    if not all(writer.finished for writer in writers):
        sys.exit("writes did not resume")
    if any(writer.kind == "plain" and writer.longest_pause > float(max_pause) for writer in writers):
        sys.exit(f"a plain client paused for more than {max_pause} s")


def verify(path):
    with open(path, encoding="ascii") as ledger:
        keys = sorted(ledger.read().split())
    connection, wrong = Connection(SERVICES["plain"]), []
    for start in range(0, len(keys), VERIFY_BATCH):
        batch = keys[start:start + VERIFY_BATCH]
        replies = connection.call(*(f"GET {key}" for key in batch))
        wrong += [(key, reply) for key, reply in zip(batch, replies, strict=True) if reply != key]
    if wrong or not keys:
        sys.exit(f"{len(wrong)} of {len(keys)} acknowledged writes are missing or unreadable: {wrong[:5]}")
    print(f"  all {len(keys)} acknowledged writes are present")


if __name__ == "__main__":
    {"write": write, "verify": verify}[sys.argv[1]](*sys.argv[2:])
