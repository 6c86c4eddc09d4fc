#!/usr/bin/env python3
"""Records the level-6 fixtures of EarlierDataTest into this script's directory: altered indexes, payloads, and all other kinds of state.

Usage: record-level-6.py FLOTILLA PORT [archive], where FLOTILLA is bin/flotilla of a release whose newest feature level is 6.
"""
import json
import sys

sys.dont_write_bytecode = True
from recorded_shards import STAGES, TAGS, record

QUESTIONS = ["GET %count", "PEXPIRETIME %count", "HGET %hash color", "HPEXPIRETIME %hash FIELDS 1 note", "LRANGE %list 0 -1",
             "ZRANGE %zset 0 -1 WITHSCORES", "SMEMBERS %set", "XRANGE %stream - +", "XPENDING %stream group",
             "JSON.GET %json $.rank", "BF.EXISTS %bloom a", "PFCOUNT %visitors"]
OTHERS = ["FT.SEARCH hashes @color:{red} SORTBY rank NOCONTENT", "FT.SEARCH hashes running SORTBY rank WITHPAYLOADS RETURN 1 rank",
          "FCALL_RO read 1 {a}log-count", "CONFIG GET maxmemory-samples", "ACL USERS"]
LIBRARY = """#!lua name=recorded
redis.register_function{function_name='read', flags={'no-writes'}, callback=function(keys) return redis.call('GET', keys[1]) end}"""
# Each key is undeclared, and two are on other shards.
SCRIPT = "for _, prefix in ipairs(ARGV) do redis.call('INCR', prefix .. 'count') end"


def write(client, stage):
    prefixes = [f"{tag}{stage}-" for tag in TAGS]
    if stage == "snapshot":
        client.call("FT.CREATE hashes PAYLOAD_FIELD payload SCHEMA title TEXT rank NUMERIC SORTABLE")
        client.call("FUNCTION LOAD", LIBRARY)
    else:
        client.call("FT.ALTER hashes SCHEMA ADD color TAG")
        client.call("CONFIG SET maxmemory-samples 7")
        client.call("ACL SETUSER shop on >secret ~* +@read")
    client.call("EVAL", SCRIPT, "1", prefixes[0] + "count", *prefixes)
    for rank, prefix in enumerate(prefixes, len(TAGS) * STAGES.index(stage)):
        client.call(f"PEXPIRE {prefix}count 3000000000000")
        client.call(f"HSET {prefix}hash color red payload {stage} rank {rank} note text title", "it runs")
        client.call(f"HPEXPIRE {prefix}hash 3000000000000 FIELDS 1 note")
        client.call(f"JSON.SET {prefix}json $", json.dumps({"rank": rank}))
        client.call(f"RPUSH {prefix}list a b")
        client.call(f"ZADD {prefix}zset 1.5 a -inf b")
        client.call(f"SADD {prefix}set 1 2 3 4")
        client.call(f"SPOP {prefix}set 2")
        client.call(f"XADD {prefix}stream * field value")
        client.call(f"XGROUP CREATE {prefix}stream group 0")
        client.call(f"XREADGROUP GROUP group reader STREAMS {prefix}stream >")
        client.call(f"BF.ADD {prefix}bloom a")
        client.call(f"PFADD {prefix}visitors a b c")
    b, c, a = prefixes
    client.call(f"WATCH {a}count {b}count")
    client.call("MULTI")
    client.call(f"ZUNIONSTORE {b}zset 2 {a}zset {c}zset")
    client.call(f"LMOVE {b}list {c}list LEFT RIGHT")
    client.call("EXEC")


record(6, write, QUESTIONS, OTHERS)
