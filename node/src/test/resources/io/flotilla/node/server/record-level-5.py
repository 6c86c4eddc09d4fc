#!/usr/bin/env python3
"""Records the level-5 fixtures of EarlierDataTest into this script's directory: search indexes, long strings and scripts across shards.

Usage: record-level-5.py FLOTILLA PORT [archive], where FLOTILLA is bin/flotilla of a release whose newest feature level is 5.
"""
import json
import sys

sys.dont_write_bytecode = True
from recorded_shards import STAGES, TAGS, record

QUESTIONS = ["GET %count", "GET %time", "PEXPIRETIME %time", "LRANGE %list 0 -1", "STRLEN %long", "BITCOUNT %long", "GETRANGE %long 131069 131075"]
SEARCHES = ["FT.SEARCH hashes running SORTBY rank RETURN 1 rank",
            "FT.SEARCH alias @stage:{log} SORTBY rank DESC NOCONTENT",
            "FT.SEARCH documents @rank:[2,4] SORTBY rank NOCONTENT",
            "FT.AGGREGATE hashes * GROUPBY 1 @stage REDUCE SUM 1 @rank AS sum SORTBY 1 @stage"]
# Each key is undeclared, and two are on other shards.
SCRIPT = """for _, prefix in ipairs(ARGV) do
  redis.call('INCR', prefix .. 'count')
  redis.call('SET', prefix .. 'time', table.concat(redis.call('TIME'), '.'), 'PX', '3000000000000')
end"""


def write(client, stage):
    prefixes = [f"{tag}{stage}-" for tag in TAGS]
    if stage == "snapshot":
        client.call("FT.CREATE hashes SCHEMA title TEXT stage TAG rank NUMERIC SORTABLE")
    else:
        client.call("FT.CREATE documents ON JSON SCHEMA $.rank AS rank NUMERIC "
                    "$.vector AS vector VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2")
        client.call("FT.ALIASADD alias hashes")
    client.call("EVAL", SCRIPT, "1", prefixes[0] + "count", *prefixes)
    for rank, prefix in enumerate(prefixes, len(TAGS) * STAGES.index(stage)):
        client.call(f"HSET {prefix}hash stage {stage} rank {rank} title", "it runs")
        client.call(f"JSON.SET {prefix}json $", json.dumps({"rank": rank, "vector": [rank, rank]}))
        client.call(f"SET {prefix}long", "abcdefg" * 20_000)
        client.call(f"SETRANGE {prefix}long 131070 {stage}")
        client.call(f"APPEND {prefix}long end")
        client.call(f"RPUSH {prefix}list a b")
    b, c, a = prefixes
    client.call(f"WATCH {a}count {b}count")
    client.call("MULTI")
    client.call(f"COPY {a}long {b}long REPLACE")
    client.call(f"LMOVE {b}list {c}list LEFT RIGHT")
    client.call("EXEC")
    client.call(f"BLMOVE {c}list {a}list RIGHT LEFT 1")


record(5, write, QUESTIONS, SEARCHES)
