"""Test application for redis-py; compare.py describes its behavior and output."""
import sys
import time

from redis.backoff import ConstantBackoff
from redis.cluster import ClusterNode, LoadBalancingStrategy, RedisCluster
from redis.retry import Retry

_, mode, key, *ports = sys.argv[1:]
client = RedisCluster(
    startup_nodes=[ClusterNode("127.0.0.1", int(port)) for port in ports],
    socket_timeout=15,
    retry=Retry(ConstantBackoff(0.25), 0 if mode == "once" else 40),
    load_balancing_strategy=LoadBalancingStrategy.ROUND_ROBIN_REPLICAS if mode == "replicas" else None,
)
while True:
    for name, call in ("incr", client.incr), ("get", client.get):
        try:
            print(name, call(key) or "nil", flush=True)
        except Exception as error:  # count every error that reaches the application
            print("error", repr(error), flush=True)
    time.sleep(0.05)
