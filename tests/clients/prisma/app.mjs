// Prints what Prisma's client gets from nested writes, filters, aggregates and transactions.
import console from "node:console";
import process from "node:process";
import { PrismaPg } from "@prisma/adapter-pg";
import { PrismaClient } from "@prisma/client";

const db = new PrismaClient({ adapter: new PrismaPg({ connectionString: process.env.DATABASE_URL }) });
const at = new Date("2024-02-29T12:00:00.123Z");

/** @param {Promise<unknown>} call */
async function show(call) {
  console.log(JSON.stringify(await call.catch((error) => ({ code: error.code ?? error.message }))));
}

const tags = { connectOrCreate: ["db", "sql"].map((name) => ({ where: { name }, create: { name } })) };
const posts = { create: [{ title: "First", price: "1.50", data: { n: [1, 2] }, at, tags }, { title: "Second", at }] };
await show(db.user.create({ data: { email: "ann@example.com", past: ["ADMIN"], address: "10.0.0.1", posts }, include: { posts: true } }));
await show(db.user.createManyAndReturn({ data: [{ email: "bob@example.com", role: "ADMIN" }, { email: "cy@example.com" }] }));
await show(db.user.createMany({ data: [{ email: "bob@example.com" }], skipDuplicates: true }));
await show(db.user.create({ data: { email: "ann@example.com" } }));
await show(db.post.create({ data: { title: "Lost", authorId: 99 } }));
await show(db.user.upsert({ where: { email: "cy@example.com" }, create: { email: "cy@example.com" }, update: { past: { push: "USER" } } }));
await show(db.user.findMany({ where: { role: { in: ["USER", "ADMIN"] } }, orderBy: [{ role: "desc" }, { id: "asc" }], cursor: { id: 2 }, take: 2 }));
await show(db.user.findMany({ where: { past: { has: "ADMIN" }, posts: { some: { tags: { some: { name: "db" } } } } }, include: { _count: true } }));
await show(db.post.findMany({ where: { title: { contains: "IRS", mode: "insensitive" }, data: { path: ["n"], array_contains: [2] } }, include: { tags: { orderBy: { name: "asc" } } } }));
await show(db.post.aggregate({ _sum: { price: true }, _avg: { price: true }, _max: { at: true } }));
await show(db.user.groupBy({ by: ["role"], _count: true, orderBy: { role: "asc" } }));
await show(db.$transaction([db.post.updateMany({ data: { price: { increment: 2 } } }), db.post.count({ where: { price: { gt: 3 } } })]));
await show(
  db.$transaction(async (tx) => {
    await tx.user.delete({ where: { id: 1 } });
    throw new Error(`${await tx.post.count()} posts are left`);
  }),
);
await show(db.$queryRaw`SELECT email, role::text FROM "User" WHERE id = ${1}`);
await show(db.user.deleteMany());
await db.$disconnect();
