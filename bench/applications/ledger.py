"""The ledger and the producer's loop of the Python applications; count_jobs.py describes them."""
import itertools
import os
import time


def record(word, rest):
    with open(os.environ["LEDGER"], "a") as ledger:
        ledger.write(f"{word} {rest}\n")


def run(job):
    record("ran", job)


def produce(send):
    for job in itertools.count():
        try:
            send(job)
            record("sent", job)
        except Exception as error:
            record("error", repr(error))
        time.sleep(int(os.environ["INTERVAL_MILLIS"]) / 1000)
