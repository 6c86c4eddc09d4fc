#!/usr/bin/env python3
"""Records the level-2 fixtures of EarlierDataTest into this script's directory.

Usage: record-level-2.py FLOTILLA PORT, where FLOTILLA is bin/flotilla of a release whose newest feature level is 2.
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
HERE = pathlib.Path(__file__).parent
SCRIPT = "return(redis.call('GET',KEYS[1]))"
LIBRARY = "#!lua name=lib\nredis.register_function('bump', function(k) return redis.call('INCR', k[1]) end)"


def flotilla(*words):
    return subprocess.run([FLOTILLA, *words, "--dir", cluster], check=True, stdout=subprocess.PIPE).stdout


def block(line):
    blocked.append(Client(PORT))
    blocked[-1].send(line)
    time.sleep(0.5)


def expire_under_reader(key):
    client.call(f"XGROUP CREATE {key} group $ MKSTREAM")
    block(f"XREADGROUP GROUP group reader BLOCK 0 STREAMS {key} >")
    client.call(f"PEXPIRE {key} 100")
    time.sleep(2)


def recreate(key):
    client.call(f"XGROUP CREATE {key} group $ MKSTREAM")
    client.call(f"XADD {key} 1-1 job one")


def record():
    for line in [
        "SET text hello PXAT 4000000000000",
        "HSET hash a 1 b 2",
        "HPEXPIREAT hash 4000000000000 FIELDS 1 a",
        "XADD stream 1-1 a 1",
        "XADD stream 2-1 b 2",
        "XGROUP CREATE stream group 0",
        "XREADGROUP GROUP group ann COUNT 1 STREAMS stream >",
        "ACL SETUSER ann on >secret ~text +get",
        "CONFIG SET hash-max-listpack-entries 64",
    ]:
        client.call(line)
    sha = client.call("SCRIPT LOAD", SCRIPT).strip('"')
    client.call("FUNCTION LOAD", LIBRARY)
    client.call("FCALL bump 1 counter")
    block("BLMOVE {q}todo {q}done LEFT RIGHT 0")

    # The snapshot is taken while a key is ready; the next command releases its reader.
    expire_under_reader("released")
    flotilla("snapshot")
    client.call("RPUSH {q}todo first second")
    recreate("released")

    # Only in the log: the next command recreates the group, so the reader stays and gets the entry.
    expire_under_reader("kept")
    recreate("kept")

    client.call("FCALL bump 1 counter")
    client.call("EVAL redis.call('SET',KEYS[1],math.random(1000000)) 1 random")
    client.call("ACL SETUSER bob on nopass ~* +@read")
    block("BLPOP never 0")

    questions = [
        "DBSIZE", "CONFIG GET hash-max-listpack-entries", "GET text", "PEXPIRETIME text", "HMGET hash a b",
        "HPEXPIRETIME hash FIELDS 2 a b", "XRANGE stream - +", "XPENDING stream group", "XINFO GROUPS stream",
        "XPENDING released group", "XPENDING kept group", "LRANGE {q}todo 0 -1", "LRANGE {q}done 0 -1", "GET counter",
        "GET random", "FUNCTION LIST", "ACL GETUSER ann", "ACL GETUSER bob", f"EVALSHA {sha} 1 text",
    ]
    (HERE / "answers-of-level-2.txt").write_text("".join(f"{q}\n  {client.call(q)}\n" for q in questions))
    shard = json.loads(flotilla("verify", "-o", "json"))["shards"][0]
    data = next(pathlib.Path(cluster).rglob("node.identity")).parent
    log = next(path for path in data.rglob("log_inprogress_0") if b"{q}todo" in path.read_bytes())
    check = check_id(log, int(shard["index"]))
    (HERE / "digest-of-level-2.txt").write_text(f"{log.parents[1].name} {check} {shard['replicas'][0]['digest']}\n")

    # The idle node is copied first, because a backup replaces its snapshot.
    with zipfile.ZipFile(HERE / "data-of-level-2.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for path in [data / "node.identity", *sorted((data / "raft").rglob("*"))]:
            archive.write(path, path.relative_to(data))
    (HERE / "backup-of-level-2.rdb").write_bytes(flotilla("backup", "-"))


with tempfile.TemporaryDirectory() as cluster:
    try:
        flotilla("up", "--nodes", "1", "--port", str(PORT))
        client, blocked = Client(PORT), []
        record()
    finally:
        flotilla("down")
