// Follows a slot in two runs, and prints the changes as the client has parsed them.
import { execFileSync } from "node:child_process";
import console from "node:console";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { LogicalReplicationService, PgoutputPlugin } from "pg-logical-replication";

/** @param {string[]} options */
function sql(...options) {
  return execFileSync("psql", ["-XqAt", "-v", "ON_ERROR_STOP=1", ...options], { encoding: "utf8" }).trim();
}

/** @param {() => boolean} isDone */
async function until(isDone) {
  for (let tries = 0; !isDone(); tries++) {
    if (tries > 600) throw new Error(`never true: ${isDone}`);
    await sleep(100);
  }
}

/** @param {string} last a text in the last change to wait for */
async function follow(last) {
  const service = new LogicalReplicationService({ connectionString: process.env.DATABASE_URL });
  let [hasLast, end] = [false, ""];
  service.on("data", (/** @type {string} */ position, /** @type {any} */ message) => {
    if (message.tag === "relation" || message.tag === "type") return;
    const relations = message.relations ?? (message.relation ? [message.relation] : []);
    const tables = relations.map((/** @type {any} */ table) => [table.name, table.replicaIdentity, table.keyColumns]);
    const line = JSON.stringify({ tag: message.tag, tables, key: message.key, old: message.old, new: message.new });
    console.log(line);
    hasLast ||= line.includes(last);
    if (hasLast && message.tag === "commit") end = position;
  });
  const stream = service.subscribe(new PgoutputPlugin({ protoVersion: 1, publicationNames: ["shop"] }), "reader");
  await Promise.race([stream, until(() => end !== "")]);
  await until(() => sql("-c", `SELECT confirmed_flush_lsn >= '${end}' FROM pg_replication_slots`) === "t");
  await service.stop();
  await stream;
  await until(() => sql("-c", "SELECT active FROM pg_replication_slots") === "f");
}

sql("-f", `${process.argv[2]}/published.sql`, "-c", "SELECT pg_create_logical_replication_slot('reader', 'pgoutput')");
sql("-f", `${process.argv[2]}/writes.sql`);
await follow("truncate");
sql("-c", "INSERT INTO log VALUES (3, 'meanwhile')");
await follow("meanwhile");
sql("-c", "SELECT pg_drop_replication_slot('reader')");
