#!/usr/bin/env python3
"""Records the level-3 fixtures of EarlierDataTest into this script's directory: the data of a node after SIGKILL.

Usage: record-level-3.py FLOTILLA PORT, where FLOTILLA is bin/flotilla of a release whose newest feature level is 3.
"""
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import zipfile

sys.dont_write_bytecode = True
from recording_client import Client

FLOTILLA, PORT = sys.argv[1], int(sys.argv[2])
PLAIN_PORT = PORT + 500
HERE = pathlib.Path(__file__).parent
DATABASES = [0, 1, 15]
QUESTIONS = ["DBSIZE", "GET text", "PEXPIRETIME text", "GET counter", "LRANGE list 0 -1", "XRANGE stream - +"]


def flotilla(*words):
    subprocess.run([FLOTILLA, *words, "--dir", cluster], check=True)


def write(stage, number):
    for database in DATABASES:
        client.call(f"SELECT {database}")
        client.call(f"SET text {stage}-{database} PXAT {4000000000000 + number}")
        client.call(f"INCRBY counter {database + 1}")
        client.call(f"RPUSH list {stage}-{database}")
        client.call(f"XADD stream {number}-{database} stage {stage}")


def record():
    data = next(pathlib.Path(cluster).rglob("node.identity")).parent
    pid = int((data.parent / "node.pid").read_text().split()[0])
    write("in-snapshot", 1)
    flotilla("snapshot")
    write("in-segment", 2)
    time.sleep(7)  # A checkpoint follows five seconds after a write.
    write("in-journal", 3)
    questions = [q for database in DATABASES for q in [f"SELECT {database}", *QUESTIONS]]
    answers = [f"{q}\n  {client.call(q)}\n" for q in questions]
    os.kill(pid, signal.SIGKILL)
    time.sleep(1)

    if any(b"in-journal-15" in segment.read_bytes() for segment in data.rglob("log_*")):
        sys.exit("the last writes reached their segment before the kill; run this script again")
    # A new connection is in database 0 already.
    (HERE / "answers-of-level-3.txt").write_text("".join(answers[1:]))
    with zipfile.ZipFile(HERE / "data-of-level-3.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for path in sorted(data.rglob("*")):
            if path.name != "in_use.lock":  # It holds the host's name.
                archive.write(path, path.relative_to(data))


with tempfile.TemporaryDirectory() as cluster:
    try:
        flotilla("up", "--nodes", "1", "--shards", "2", "--plain", "--port", str(PORT))
        client = Client(PLAIN_PORT)
        record()
    finally:
        flotilla("down")
