// Sends jobs to two queues, works them on three nodes, kills one node on the way, and prints what became of them.
import console from "node:console";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import PgBoss from "pg-boss";

const JOBS = 120;
const urls = (process.env.DATABASE_URLS ?? "").split(" ");
const bosses = urls.map((connectionString) => new PgBoss({ connectionString, max: 4, maintenanceIntervalSeconds: 1 }));
const [boss] = bosses;
let hasKilled = false;
// pg-boss does not wait for the statement that completes a job, which fails on the killed node.
process.on("unhandledRejection", (error) => {
  if (!hasKilled) throw error;
});

for (const each of bosses) {
  each.on("error", (/** @type {Error} */ error) => hasKilled || console.error(error));
  await each.start();
}

/** @param {string} sql */
async function rows(sql) {
  return (await boss.getDb().executeSql(sql, [])).rows;
}

/** @param {string} sql a query of one truth value, named `done` */
async function until(sql) {
  for (let tries = 0; !(await rows(sql))[0].done; tries++) {
    if (tries > 600) throw new Error(`never true: ${sql}`);
    await sleep(200);
  }
}

await boss.createQueue("dead");
await boss.createQueue("square", { retryLimit: 10, expireInSeconds: 5 });
await boss.createQueue("broken", { retryLimit: 1, deadLetter: "dead" });
await boss.createQueue("once", { policy: "short" });
await boss.insert(Array.from({ length: JOBS }, (_, n) => ({ name: "square", data: { n } })));
await boss.send("broken", { n: -1 });
console.log("a second job of a short queue:", (await boss.send("once")) !== null, await boss.send("once"));

const worked = bosses.map(() => 0);
for (const [at, each] of bosses.entries()) {
  await each.work("square", { batchSize: 4, pollingIntervalSeconds: 0.5 }, async (/** @type {unknown[]} */ jobs) => {
    worked[at] += jobs.length;
    // The last node dies while its worker holds jobs.
    if (at === 2 && worked[at] > 8 && !hasKilled) {
      hasKilled = true;
      if (process.env.VICTIM) process.kill(Number(process.env.VICTIM), "SIGKILL");
    }
    await sleep(20);
  });
  await each.work("broken", { pollingIntervalSeconds: 0.5 }, () => Promise.reject(new Error("as planned")));
}

await until(`SELECT count(*) = ${JOBS} AS done FROM pgboss.job WHERE name = 'square' AND state = 'completed'`);
await until("SELECT count(*) > 0 AS done FROM pgboss.job WHERE name = 'dead'");
console.log("every worker had jobs:", worked.every((count) => count > 0), "and the last one was hit:", hasKilled);
console.log(await rows("SELECT name, state, count(*), sum((data->>'n')::int) FROM pgboss.job GROUP BY 1, 2 ORDER BY 1, 2"));

const [job] = await boss.fetch("once");
await boss.cancel("once", job.id);
console.log("cancelled:", (await boss.getJobById("once", job.id)).state);
await boss.resume("once", job.id);
console.log("waiting:", await boss.getQueueSize("once"));
await boss.purgeQueue("once");
await boss.deleteQueue("once");
console.log(await rows("SELECT pg_get_expr(relpartbound, oid) AS bound FROM pg_class WHERE relkind = 'r' AND relispartition ORDER BY 1"));
// The worker of the killed node would wait for it for ever.
process.exit(0);
