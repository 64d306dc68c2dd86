// Synchronizes a schema three times, printing what TypeORM finds to change, and works with its entities.
import console from "node:console";
import process from "node:process";
import { ArrayContains, DataSource, EntitySchema } from "typeorm";

/** @param {boolean} isChanged */
function entities(isChanged) {
  const room = new EntitySchema({
    name: "room",
    columns: {
      id: { type: "int", primary: true, generated: true },
      name: { type: "varchar", length: 40, unique: true, comment: "on the door" },
      kind: { type: "enum", enum: isChanged ? ["hall", "booth", "lab"] : ["hall", "booth"], default: "hall" },
      tags: { type: "text", array: true, default: "{}" },
      fittings: { type: "hstore", hstoreType: "object", nullable: true },
      place: { type: "ltree", nullable: !isChanged },
      price: { type: "numeric", precision: isChanged ? 10 : 8, scale: 2, default: 0 },
      ...(isChanged ? { notes: { type: "jsonb", default: {} } } : {}),
    },
    checks: [{ expression: "price >= 0" }],
    indices: isChanged ? [{ columns: ["kind", "price"], where: "price > 0" }] : [],
  });
  const booking = new EntitySchema({
    name: "booking",
    columns: {
      id: { type: "uuid", primary: true, generated: "uuid" },
      during: { type: "tsrange" },
      made: { type: "timestamptz", createDate: true },
      version: { type: "int", version: true },
    },
    relations: { room: { type: "many-to-one", target: "room", onDelete: "CASCADE" } },
    exclusions: [{ expression: 'USING gist ("roomId" WITH =, during WITH &&)' }],
  });
  return [room, booking];
}

/** @param {boolean} isChanged */
async function synchronized(isChanged) {
  const source = await new DataSource({ type: "postgres", url: process.env.DATABASE_URL, entities: entities(isChanged) }).initialize();
  const { upQueries } = await source.driver.createSchemaBuilder().log();
  console.log(`${upQueries.length} changes`);
  for (const { query } of upQueries) console.log(query);
  await source.synchronize();
  return source;
}

await (await synchronized(false)).destroy();
let source = await synchronized(false);
const rooms = source.getRepository("room");
const bookings = source.getRepository("booking");
const room = await rooms.save({ name: "Aula", tags: ["big", "bright"], fittings: { beamer: "2" }, place: "north.first" });
await rooms.upsert([{ name: "Aula", price: 30, place: "north.first" }, { name: "Cell", kind: "booth", place: "south" }], ["name"]);
await bookings.save({ room, during: "[2031-01-05 10:00,2031-01-05 12:00)" });
await bookings.save({ room, during: "[2031-01-05 11:00,2031-01-05 13:00)" }).catch((/** @type {any} */ error) => console.log(error.code));
await source.transaction(async (/** @type {any} */ manager) => {
  const query = manager.createQueryBuilder("booking", "b").innerJoinAndSelect("b.room", "r");
  const locked = await query.setLock("pessimistic_write", undefined, ["b", "r"]).getOneOrFail();
  const { during, version } = await manager.save("booking", { ...locked, during: "[2031-01-05 10:00,2031-01-05 11:00)" });
  console.log(during, version);
});
console.log(await rooms.findAndCount({ where: { tags: ArrayContains(["big"]) }, take: 5 }));
await source.destroy();

await (await synchronized(true)).destroy();
source = await synchronized(true);
console.log(await source.getRepository("room").find({ order: { name: "ASC" } }));
await source.dropDatabase();
await source.destroy();
