#!/usr/bin/env python3
"""Records the level-4 fixtures of EarlierDataTest into this script's directory: transactions across three shards.

Usage: record-level-4.py FLOTILLA PORT, where FLOTILLA is bin/flotilla of a release whose newest feature level is 4.
"""
import sys
import time

sys.dont_write_bytecode = True
from recorded_shards import TAGS, record

CENTURY_MILLIS = 3_000_000_000_000
QUESTIONS = ["GET %text", "PEXPIRETIME %text", "GET %brief", "XRANGE %stream - +", "HPEXPIRETIME %hash FIELDS 1 field",
             "GET %time", "PEXPIRETIME %time", "GET %call", "GET %pcall"]
STORE_TIME = f"""for _, key in ipairs(ARGV) do
  redis.call('SET', key, table.concat(redis.call('TIME'), '.'), 'PX', '{CENTURY_MILLIS}')
end"""


def write(client, stage):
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


record(4, write, QUESTIONS)
