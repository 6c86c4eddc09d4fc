"""An RQ application; count_jobs.py describes the roles."""
import os
import sys

import redis
import rq

import ledger

queue = rq.Queue(connection=redis.Redis.from_url(os.environ["REDIS_URL"]))

if sys.argv[1] == "produce":
    ledger.produce(lambda job: queue.enqueue(ledger.run, job))
else:
    rq.Worker([queue], connection=queue.connection).work()
