"""Defers jobs, works them on three nodes, kills one node with its worker on the way, and prints what became of them.

With a number as its argument it is the worker of that node.
"""

import asyncio
import logging
import os
import signal
import subprocess
import sys

import procrastinate

logging.getLogger("procrastinate.blueprints").setLevel(logging.ERROR)

JOBS = 90
URLS = os.environ["DATABASE_URLS"].split()
NODE = int(sys.argv[1]) if len(sys.argv) > 1 else 0
connector = procrastinate.PsycopgConnector(conninfo=URLS[NODE], min_size=1, max_size=4)
app = procrastinate.App(connector=connector, import_paths=[])


@app.task(name="square", retry=10)
async def square(n: int) -> None:
    await asyncio.sleep(0.1)
    sql = "INSERT INTO result VALUES (%(n)s, %(square)s, %(node)s) ON CONFLICT DO NOTHING"
    await connector.execute_query_async(sql, n=n, square=n * n, node=NODE)


@app.task(name="broken", retry=2)
async def broken() -> None:
    raise ValueError("as planned")


async def holds(condition: str) -> bool:
    return bool((await connector.execute_query_one_async(f"SELECT ({condition}) AS holds"))["holds"])


async def until(condition: str) -> None:
    """Waits, and meanwhile hands the jobs of dead workers to the others."""
    for _ in range(600):
        if await holds(condition):
            return
        for job in await app.job_manager.get_stalled_jobs(seconds_since_heartbeat=10):
            await app.job_manager.retry_job(job)
        await asyncio.sleep(0.2)
    raise TimeoutError(condition)


async def work() -> None:
    async with app.open_async():
        # Without notifications, an idle worker would find no job before the test ends.
        await app.run_worker_async(concurrency=2, fetch_job_polling_interval=600, update_heartbeat_interval=1)


async def run(workers: list[subprocess.Popen[bytes]]) -> None:
    await app.schema_manager.apply_schema_async()
    await connector.execute_query_async("CREATE TABLE result (n int PRIMARY KEY, square int, node int)")
    workers += [subprocess.Popen([sys.executable, __file__, str(node)], stderr=subprocess.DEVNULL) for node in range(3)]
    await until("SELECT count(*) = 3 FROM procrastinate_workers")
    await square.batch_defer_async(*({"n": n} for n in range(JOBS)))
    await broken.configure(lock="one at a time").defer_async()
    later = square.configure(queueing_lock="later", schedule_in={"hours": 1})
    waiting = await later.defer_async(n=-1)
    try:
        await later.defer_async(n=-2)
    except procrastinate.exceptions.AlreadyEnqueued as error:
        print(error)
    print("cancelled:", await app.job_manager.cancel_job_by_id_async(waiting))

    await until("SELECT count(DISTINCT node) = 3 FROM result")
    workers[2].kill()
    if victim := os.environ["VICTIM"]:
        os.kill(int(victim), signal.SIGKILL)
    await until("SELECT count(*) = 0 FROM procrastinate_jobs WHERE status = 'doing' AND task_name = 'square'")
    # A job that is handed over sends no notification; a new one wakes the workers.
    await square.defer_async(n=JOBS)
    await until("SELECT count(*) = 0 FROM procrastinate_jobs WHERE status IN ('todo', 'doing')")
    for sql in (
        "SELECT task_name, status::text, count(*) FROM procrastinate_jobs GROUP BY 1, 2 ORDER BY 1, 2",
        "SELECT count(*), sum(square) FROM result",
        "SELECT type::text, count(*) FROM procrastinate_events WHERE type IN ('deferred', 'succeeded') GROUP BY 1 ORDER BY 1",
    ):
        print(*await connector.execute_query_all_async(sql), sep="\n")


async def main() -> None:
    workers: list[subprocess.Popen[bytes]] = []
    async with app.open_async():
        try:
            await run(workers)
        finally:
            for worker in workers:
                worker.kill()
                worker.wait()


asyncio.run(work() if len(sys.argv) > 1 else main())
