// Migrates, adds jobs from JavaScript and from SQL, works them on three nodes, and prints what became of them.
import console from "node:console";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Logger, makeWorkerUtils, run } from "graphile-worker";

const JOBS = 90;
const urls = (process.env.DATABASE_URLS ?? "").split(" ");
const logger = new Logger(() => (/** @type {string} */ level, /** @type {string} */ message) => {
  if (level === "error" && !message.includes("as planned")) console.error(message);
});
const utils = await makeWorkerUtils({ connectionString: urls[0], logger });
await utils.migrate();

/** @param {string} sql */
async function rows(sql) {
  return (await utils.withPgClient((/** @type {any} */ client) => client.query(sql))).rows;
}

// A job with a key replaces the one before it.
await utils.addJob("square", { n: 1000 }, { jobKey: "once" });
await utils.addJob("square", { n: 0 }, { jobKey: "once" });
await rows(`SELECT graphile_worker.add_job('square', json_build_object('n', n)) FROM generate_series(1, ${JOBS - 1}) n`);
for (let n = 0; n < 10; n++) await utils.addJob("inTurn", { n }, { queueName: "line", priority: n });
await utils.addJob("broken", {}, { maxAttempts: 1 });
const later = await utils.addJob("square", { n: -1 }, { runAt: new Date("2100-01-01") });

/** @type {number[]} */ const squares = [];
/** @type {number[]} */ const turns = [];
const taskList = {
  square: (/** @type {{n: number}} */ { n }) => void squares.push(n * n),
  inTurn: (/** @type {{n: number}} */ { n }) => void turns.push(n),
  broken: () => Promise.reject(new Error("as planned")),
};
const runners = [];
for (const connectionString of urls) {
  runners.push(await run({ connectionString, taskList, logger, concurrency: 2, pollInterval: 200, noHandleSignals: true }));
}

const left = "SELECT task_identifier, attempts, last_error, locked_at FROM graphile_worker.jobs ORDER BY 1";
for (let tries = 0; ; tries++) {
  const jobs = await rows(left);
  if (jobs.length === 2 && jobs[0].last_error) break;
  if (tries > 600) throw new Error(`${jobs.length} jobs are left`);
  await sleep(200);
}
for (const runner of runners) await runner.stop();

console.log("squares:", squares.length, squares.reduce((sum, square) => sum + square));
console.log("one queue in turn:", turns.join());
console.log(await rows(left));
console.log("rescheduled:", (await utils.rescheduleJobs([later.id], { priority: 5 }))[0].priority);
console.log("completed:", (await utils.completeJobs([later.id])).length);
await utils.cleanup({ tasks: ["GC_TASK_IDENTIFIERS", "GC_JOB_QUEUES", "DELETE_PERMAFAILED_JOBS"] });
console.log(await rows(left));
await utils.release();
