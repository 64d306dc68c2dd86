// Migrates a schema up and down, prints what Kysely finds in the catalog, and works with the tables.
import console from "node:console";
import process from "node:process";
import { Kysely, Migrator, NO_MIGRATIONS, PostgresDialect, sql } from "kysely";
import { jsonArrayFrom } from "kysely/helpers/postgres";
import pg from "pg";
import Cursor from "pg-cursor";

/** @typedef {{ up: (db: any) => Promise<void>, down: (db: any) => Promise<void> }} Migration */

/** @type {Record<string, Migration>} */
const migrations = {
  "1_people": {
    async up(db) {
      await db.schema.createType("species").asEnum(["cat", "dog"]).execute();
      await db.schema
        .createTable("person")
        .addColumn("id", "serial", (/** @type {any} */ column) => column.primaryKey())
        .addColumn("name", "varchar(40)", (/** @type {any} */ column) => column.notNull().unique())
        .execute();
      await db.schema
        .createTable("pet")
        .addColumn("id", "integer", (/** @type {any} */ column) => column.generatedAlwaysAsIdentity().primaryKey())
        .addColumn("owner", "integer", (/** @type {any} */ column) => column.references("person.id").onDelete("cascade"))
        .addColumn("species", sql`species`)
        .execute();
    },
    async down(db) {
      for (const table of ["pet", "person"]) await db.schema.dropTable(table).execute();
      await db.schema.dropType("species").execute();
    },
  },
  "2_visits": {
    async up(db) {
      await db.schema.alterTable("person").addColumn("visits", "integer", (/** @type {any} */ column) => column.defaultTo(0)).execute();
      await db.schema.createIndex("pet_owner").on("pet").column("owner").execute();
      await db.schema.createView("regular").as(db.selectFrom("person").select("name").where("visits", ">", 0)).execute();
    },
    async down(db) {
      await db.schema.dropView("regular").execute();
      await db.schema.dropIndex("pet_owner").execute();
      await db.schema.alterTable("person").dropColumn("visits").execute();
    },
  },
};

function connect() {
  const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
  return new Kysely({ dialect: new PostgresDialect({ pool, cursor: Cursor }) });
}

/** @param {any} db @param {Record<string, Migration>} known */
function migrator(db, known = migrations) {
  return new Migrator({ db, provider: { getMigrations: async () => known } });
}

/** @param {{ error?: any, results?: any[] }[]} outcomes */
function report(...outcomes) {
  const steps = outcomes.flatMap(({ results }) => results ?? []).map((step) => `${step.direction} ${step.migrationName} ${step.status}`);
  console.log(steps, outcomes.map(({ error }) => error?.code));
}

/** @param {any} db */
async function describe(db) {
  for (const table of await db.introspection.getTables()) {
    if (table.schema === "public") console.log(table.name, table.isView, JSON.stringify(table.columns));
  }
}

const db = connect();
const rival = connect();
report(await migrator(db).migrateUp());
// The lock of the migrator lets only one of the two run the second migration.
report(...(await Promise.all([db, rival].map((each) => migrator(each).migrateToLatest()))));
await rival.destroy();

/** @type {Migration} */
const broken = {
  async up(db) {
    await db.schema.alterTable("pet").addColumn("age", "integer").execute();
    await sql`SELECT 1 / 0`.execute(db);
  },
  async down() {},
};
report(await migrator(db, { ...migrations, "3_broken": broken }).migrateToLatest());
await describe(db);

const people = await db.insertInto("person").values([{ name: "Ada" }, { name: "Bo" }]).returning("id").execute();
await db.insertInto("pet").values(["cat", "dog"].map((species) => ({ owner: people[0].id, species }))).execute();
const counted = (/** @type {any} */ conflict) => conflict.column("name").doUpdateSet({ visits: sql`person.visits + 1` });
console.log(await db.insertInto("person").values({ name: "Ada" }).onConflict(counted).returningAll().execute());
const pets = (/** @type {any} */ builder) =>
  jsonArrayFrom(builder.selectFrom("pet").select("species").whereRef("owner", "=", "person.id").orderBy("pet.id")).as("pets");
console.log(JSON.stringify(await db.selectFrom("person").select("name").select(pets).orderBy("id").execute()));

const transaction = await db.startTransaction().setIsolationLevel("serializable").execute();
const saved = await transaction.savepoint("before").execute();
await saved.deleteFrom("person").execute();
await saved.rollbackToSavepoint("before").execute();
for await (const row of saved.selectFrom("pet").selectAll().orderBy("id").stream(1)) console.log(row);
await saved.commit().execute();
console.log(await db.selectFrom("regular").selectAll().execute());

report(await migrator(db).migrateTo(NO_MIGRATIONS));
await describe(db);
await db.destroy();
