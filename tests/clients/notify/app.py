"""Sends notifications one by one, and times each from before its statement until a listener on the next node has it."""

import os
import random
import statistics
import sys
import time

import psycopg

ROUNDS = 100
urls = os.environ["DATABASE_URLS"].split()
delays = []

for here, there in zip(urls, urls[1:] + urls[:1], strict=True):
    with psycopg.connect(here, autocommit=True) as sender, psycopg.connect(there, autocommit=True) as listener:
        listener.execute("LISTEN ping")
        heard = []
        for number in range(ROUNDS):
            # Out of step with any timer of the server.
            time.sleep(random.uniform(0, 0.05))
            start = time.perf_counter()
            sender.execute("SELECT pg_notify('ping', %s)", [str(number)])
            heard += [int(each.payload) for each in listener.notifies(timeout=10, stop_after=1)]
            delays.append(1000 * (time.perf_counter() - start))
        print("each once, and in order:", heard == list(range(ROUNDS)))

median, p99 = statistics.median(delays), statistics.quantiles(delays, n=100)[-1]
print(f"{os.environ['SERVER']}: median {median:.1f} ms, p99 {p99:.1f} ms", file=sys.stderr)
