"""Django's cache on django-redis; count_jobs.py describes the roles. A job is an entry that is set to 0 and incremented once."""
import os
import sys

from django.conf import settings
from django.core.cache import cache

import ledger

settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": os.environ["REDIS_URL"]}})


def send(job):
    cache.set(f"job:{job}", 0, timeout=None)
    cache.incr(f"job:{job}")


if sys.argv[1] == "produce":
    ledger.produce(send)
else:
    for key in set(cache.iter_keys("job:*")):
        for _ in range(cache.get(key)):
            ledger.run(key.removeprefix("job:"))
