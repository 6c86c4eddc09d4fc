#!/usr/bin/env python3
"""Records the level-4 fixtures of EarlierDataTest into this script's directory: transactions across three shards.

Usage: record-level-4.py FLOTILLA PORT, where FLOTILLA is bin/flotilla of a release whose newest feature level is 4.
"""
import json
import pathlib
import subprocess
import sys
import tempfile
import time
import zipfile

sys.dont_write_bytecode = True
from recorded_log import check_id
from recording_client import Client

FLOTILLA, PORT = sys.argv[1], int(sys.argv[2])
PLAIN_PORT = PORT + 500
HERE = pathlib.Path(__file__).parent
TAGS = ["{b}", "{c}", "{a}"]  # in the order of their shards
STAGES = ["snapshot", "log"]
CENTURY_MILLIS = 3_000_000_000_000
QUESTIONS = ["GET %text", "PEXPIRETIME %text", "GET %brief", "XRANGE %stream - +", "HPEXPIRETIME %hash FIELDS 1 field",
             "GET %time", "PEXPIRETIME %time", "GET %call", "GET %pcall"]
STORE_TIME = f"""for _, key in ipairs(ARGV) do
  redis.call('SET', key, table.concat(redis.call('TIME'), '.'), 'PX', '{CENTURY_MILLIS}')
end"""


def flotilla(*words):
    return subprocess.run([FLOTILLA, *words, "--dir", cluster], check=True, stdout=subprocess.PIPE).stdout


def write(stage):
    prefixes = [f"{tag}{stage}-" for tag in TAGS]
    b, c, a = prefixes
    client.call(f"MSETEX 3 {a}text 1 {b}text 2 {c}text 3 PX {CENTURY_MILLIS}")
    client.call(f"MSETEX 3 {a}brief 10 {b}brief 20 {c}brief 30 PX 1")
    time.sleep(0.01)
    client.call(f"WATCH {a}text {b}text")
    client.call("MULTI")
    for prefix in prefixes:
        client.call(f"INCR {prefix}brief")
        client.call(f"XADD {prefix}stream * stage {stage}")
        client.call(f"HSETEX {prefix}hash PX {CENTURY_MILLIS} FIELDS 1 field value")
    client.call("EXEC")

    # The shard of the undeclared key is locked later than the others, and so has another time.
    client.call("EVAL", STORE_TIME, "2", f"{a}time", f"{b}time", f"{a}time", f"{b}time", f"{c}time")
    # A script on one shard cannot reach another, and keeps its earlier writes.
    for call in ["call", "pcall"]:
        script = f"redis.call('INCR', KEYS[1]) redis.{call}('INCR', ARGV[1]) return redis.call('INCR', KEYS[1])"
        try:
            client.call("EVAL", script, "1", a + call, b + call)
        except RuntimeError as error:
            print(f"redis.{call}: {error}")


def record():
    write("snapshot")
    flotilla("snapshot")
    write("log")
    for tag in TAGS:
        client.call(f"SET {tag}marker 1")
    questions = ["DBSIZE"] + [q.replace("%", f"{tag}{stage}-") for stage in STAGES for tag in TAGS for q in QUESTIONS]
    (HERE / "answers-of-level-4.txt").write_text("".join(f"{q}\n  {client.call(q)}\n" for q in questions))
    shards = json.loads(flotilla("verify", "-o", "json"))["shards"]
    time.sleep(7)  # A checkpoint follows five seconds after a write.

    data = next(pathlib.Path(cluster).rglob("node.identity")).parent
    digests = []
    for tag, shard in zip(TAGS, shards):
        log = next(path for path in data.rglob("log_inprogress_0") if f"{tag}marker".encode() in path.read_bytes())
        digests.append(f"{log.parents[1].name} {check_id(log, int(shard['index']))} {shard['replicas'][0]['digest']}\n")
    (HERE / "digest-of-level-4.txt").write_text("".join(digests))
    with zipfile.ZipFile(HERE / "data-of-level-4.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for path in sorted(data.rglob("*")):
            if path.name != "in_use.lock":  # It holds the host's name.
                archive.write(path, path.relative_to(data))


with tempfile.TemporaryDirectory() as cluster:
    try:
        flotilla("up", "--nodes", "1", "--shards", "3", "--plain", "--port", str(PORT))
        client = Client(PLAIN_PORT)
        record()
    finally:
        flotilla("down")
