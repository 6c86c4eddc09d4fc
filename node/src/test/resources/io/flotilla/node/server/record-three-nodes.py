#!/usr/bin/env python3
"""Records the fixtures of EarlierClusterTest into this script's directory: three nodes that were killed one after another.

Usage: record-three-nodes.py FLOTILLA PORT LEVEL, where FLOTILLA is bin/flotilla of a release whose newest feature level is LEVEL.

One follower is killed first and misses acknowledged writes. Then the other is killed, so the leader's last entry is never committed.
"""
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

sys.dont_write_bytecode = True
from recorded_shards import pack
from recording_client import Client

launcher, port, level = sys.argv[1], int(sys.argv[2]), sys.argv[3]
STAGES = ["snapshot", "log", "two-nodes"]


def flotilla(*words):
    subprocess.run([launcher, *words, "--dir", cluster], check=True, stdout=subprocess.DEVNULL)


def kill(node):
    os.kill(int((cluster / f"n{node + 1}/node.pid").read_text().split()[0]), signal.SIGKILL)
    time.sleep(0.2)


def write(stage):
    for number in range(20):
        client.call("INCR count")
        client.call(f"RPUSH {stage}-list {number}")
    client.call(f"HSET {stage}-hash field {stage}")
    client.call(f"SET {stage}-expiring value PX 3000000000000")


with tempfile.TemporaryDirectory() as directory:
    cluster = pathlib.Path(directory)
    try:
        flotilla("up", "--shards", "1", "--port", str(port), "--set", "raft.election-min-millis=4000",
                 "--set", "raft.election-max-millis=5000")
        leader = next(node for node in range(3) if Client(port + node).call("ROLE").startswith('["master"'))
        first, second = (node for node in range(3) if node != leader)
        client = Client(port + leader)
        write("snapshot")
        flotilla("snapshot")
        write("log")
        kill(first)
        write("two-nodes")
        questions = ["GET count", *(q.replace("%", stage) for stage in STAGES
                                    for q in ["LRANGE %-list 0 -1", "HGETALL %-hash", "PEXPIRETIME %-expiring"])]
        answers = "".join(f"{q}\n  {client.call(q)}\n" for q in questions)
        kill(second)
        client.send("SET uncommitted value")
        time.sleep(1)
        kill(leader)
        pack(f"three-nodes-of-level-{level}.zip", {f"n{node}": cluster / f"n{node}/data" for node in (1, 2, 3)}, answers)
    finally:
        flotilla("down", "--force")
