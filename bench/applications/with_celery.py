"""A Celery application; count_jobs.py describes the roles."""
import os
import sys

import celery

import ledger

app = celery.Celery("jobs", broker=os.environ["REDIS_URL"])
task = app.task(name="run")(ledger.run)

if sys.argv[1] == "produce":
    ledger.produce(task.delay)
else:
    app.worker_main(["worker"])
