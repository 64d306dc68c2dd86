// The console of three processes, and that of the demo, as a visitor sees them. The tests run in order.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { PAGES, QUORATE, WORK, killAll, launch, openDemo, pathOf, start, until } from "./lib.mjs";

const HOSTILE = "<script>alert(1)</script>";

/** @type {import("playwright-core").Browser} */
let browser;
/** @type {import("playwright-core").Page} */
let root;
/** @type {{process: ReturnType<typeof start>, url: string, base: string}[]} */
const nodes = [];
/** What no page may do: alerts, errors of scripts or of the policy, requests to other origins. @type {string[]} */
const offences = [];

/** @param {string[]} args */
const quorate = (...args) => execFileSync(QUORATE, ["-q", ...args], { cwd: WORK, encoding: "utf8" }).trim();
/** @param {number} node @param {string} text */
const sql = (node, text) => execFileSync("psql", ["-XAtq", nodes[node].url, "-c", text], { encoding: "utf8" }).trim();

async function newPage() {
  const page = await (await browser.newContext()).newPage();
  page.on("dialog", (dialog) => (dialog.type() === "confirm" ? dialog.accept() : offences.push(dialog.message())));
  page.on("pageerror", (error) => offences.push(error.message));
  page.on("console", (message) => message.text().includes("Content Security") && offences.push(message.text()));
  page.on("request", (request) => request.url().startsWith("http://127.0.0.1:") || offences.push(request.url()));
  return page;
}

/** @param {import("playwright-core").Page} page @param {string} name @returns {Promise<string>} the text of a page */
async function read(page, name) {
  await page.goto(nodes[0].base + pathOf(name));
  return page.locator("main").innerText();
}

/** @param {string} statement @returns {Promise<ReturnType<typeof start>>} a client of node 2 that is running it */
async function run(statement) {
  const client = start("psql", ["-X", nodes[1].url]);
  client.type(statement);
  await until("the statement to run", () => sql(0, "SELECT 1 FROM pg_stat_activity WHERE query LIKE 'SELECT pg_sleep%'"));
  return client;
}

before(async () => {
  browser = await launch();
  for (const name of ["n1", "n2", "n3"]) {
    const join = nodes.length > 0 ? ["--join", quorate("cluster", "token", "create", "n1")] : [];
    const process = start(QUORATE, ["start", name, "--sql-addr", "127.0.0.1:0", "--node-addr", "127.0.0.1:0", ...join]);
    const [[url], [base]] = [await process.said(/postgres:\S+/), await process.said(/http:\S+/)];
    nodes.push({ process, url, base });
  }
  sql(0, `CREATE TABLE "${HOSTILE}" (id text PRIMARY KEY); CREATE ROLE ann LOGIN PASSWORD 'secret'`);
  sql(0, `ALTER TABLE "${HOSTILE}" SPLIT AT VALUES ('${HOSTILE}')`);
  const inserts = Array.from({ length: 300 }, (_, at) => `INSERT INTO "${HOSTILE}" VALUES ('${HOSTILE}${at}');`);
  execFileSync("psql", ["-Xq", nodes[1].url], { input: inserts.join("\n") });
  await until("three replicas", () => quorate("cluster", "status", "n1").startsWith("Healthy"));
  root = await newPage();
});

after(async () => {
  await browser.close();
  killAll();
  assert.deepEqual(offences, []);
});

test("an address logs in once", async () => {
  const [address, other] = [quorate("console", "n1"), await newPage()];
  await root.goto(address);
  assert.match(await root.locator("#verdict").innerText(), /^Healthy\s+3 of 3 nodes.*There is no backup/s);
  await other.goto(address);
  assert.match(await other.getByRole("alert").innerText(), /has been used/);
  await other.goto(`${nodes[0].base}/sessions`);
  assert.equal(other.url(), `${nodes[0].base}/login`);
});

test("every page answers, fits a phone, and shows a table named <script> as text", async () => {
  await until("heat and metrics", () => sql(0, "SELECT 1 FROM quorate.heat, quorate.metrics LIMIT 1"));
  await root.setViewportSize({ width: 360, height: 700 });
  for (const name of PAGES) {
    const text = await read(root, name);
    assert.deepEqual(await root.locator("main .note, main .denied, main script").allInnerTexts(), [], name);
    assert.equal(await root.evaluate("document.documentElement.scrollWidth"), 360, name);
    if (["statements", "ranges", "heat", "commits"].includes(name)) assert.ok(text.includes(HOSTILE), name);
  }
  await root.setViewportSize({ width: 1280, height: 800 });
});

test("the nodes show their load, and the hottest range is that of the busy table", async () => {
  const reads = Array.from({ length: 1000 }, (_, at) => `SELECT * FROM "${HOSTILE}" WHERE id = '${HOSTILE}${at}';`);
  execFileSync("psql", ["-Xq", nodes[1].url], { input: reads.join("\n") });
  /** @param {string} page @param {string} title @returns {Promise<string[]>} the rows of a card */
  const rows = async (page, title) => {
    await read(root, page);
    const heading = root.getByRole("heading", { name: title, exact: true });
    return root.locator(".card", { has: heading }).locator("tbody tr").allInnerTexts();
  };
  const range = sql(0, "SELECT range_id FROM quorate.ranges WHERE start_key LIKE '%_pkey/<script>%'");
  const hottest = await until("a hot range", async () => (await rows("ranges", "Hottest ranges"))[0]);
  assert.deepEqual(hottest.split(/\s+/).slice(0, 2), [`r${range}`, HOSTILE]);
  assert.match(hottest, /node [123]/);
  await until("the load of all nodes", async () => (await rows("nodes", "Load")).filter((row) => row.includes("×")).length === 3);
});

test("heat leads to statements, those to a plan, and a commit to its rows", async () => {
  await read(root, "heat");
  await root.locator(".map").click();
  await root.getByRole("link", { name: /^insert into/ }).click();
  assert.match(await root.locator(".operator").first().innerText(), /Insert|ModifyTable/);
  await read(root, "commits");
  await root.locator(".commits a").first().click();
  await root.getByText(/^UNDO TRANSACTION \d+/).waitFor();
});

test("a plan shows rows only if its tables have statistics", async () => {
  sql(0, "CREATE TABLE pair AS SELECT generate_series(1, 2) AS n");
  const explain = async () => {
    await read(root, "plan");
    await root.getByLabel("Statement").fill("SELECT * FROM pair a, pair b WHERE a.n < b.n");
    await root.getByRole("button", { name: "Explain" }).click();
    await root.locator(".operator").first().waitFor();
    return root.locator("section.card").innerText();
  };
  assert.match(await explain(), /^[^≈]*No statistics for pair/);
  sql(0, "ANALYZE pair");
  assert.match(await explain(), /rows ≈ 2\b/);
});

test("a click cancels a statement on another node", async () => {
  const client = await run("SELECT pg_sleep(600);");
  await read(root, "sessions");
  await root.getByRole("row", { name: /pg_sleep/ }).getByRole("button", { name: "Cancel" }).click();
  await client.said(/canceling statement due to user request/);
  assert.match(sql(2, "SELECT message FROM quorate.events WHERE kind = 'console'"), /root ran SELECT pg_cancel_backend/);
  client.child.kill();
});

test("a role without rights sees no more than in SQL, and stops nothing", async () => {
  const [client, ann] = [await run("SELECT pg_sleep(601);"), await newPage()];
  await ann.goto(`${nodes[0].base}/login`);
  for (const password of ["wrong", "secret"]) {
    await ann.getByLabel("Role").fill("ann");
    await ann.getByLabel("Password").fill(password);
    await ann.getByRole("button").click();
    await ann.locator(password === "wrong" ? "[role=alert]" : "#verdict").waitFor();
  }
  for (const name of PAGES) {
    const text = await read(ann, name);
    assert.doesNotMatch(text, /pg_sleep|insert into|_pkey/, name);
    if (["ranges", "heat", "commits", "charts", "settings"].includes(name)) assert.match(text, /may not see this/, name);
  }
  assert.match(await read(ann, "nodes"), /Sick nodes and cut links\s+SQL\s+Your role may not see this/i);
  await read(ann, "sessions");
  await ann.getByRole("button", { name: "End" }).first().click();
  assert.match(await ann.getByRole("alert").innerText(), /must be a superuser/);
  sql(0, "ALTER ROLE ann PASSWORD 'other'");
  await until("the login to end", async () => (await ann.reload(), ann.url().endsWith("/login")));
  sql(0, "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_sleep%'");
  client.child.kill();
});

test("a form of another origin is refused, even with the cookie and the token", async () => {
  await read(root, "settings");
  const token = await root.locator("[name=token]").first().getAttribute("value");
  const fields = Object.entries({ token, action: "drain", target: "3" }).map(([name, value]) => `<input name=${name} value=${value}>`);
  const form = `<!doctype html><form method=post action=${nodes[0].base}/action>${fields.join("")}<button>Go</button></form>`;
  const site = createServer((_, answer) => answer.end(form));
  await new Promise((listening) => site.listen(0, "127.0.0.1", () => listening(null)));
  await root.goto(`http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (site.address()).port}`);
  await root.getByRole("button").click();
  await root.getByText("does not come from the console").waitFor();
  site.close().closeAllConnections();
  assert.equal(sql(0, "SELECT count(*) FROM quorate.nodes WHERE standing = 'member' AND status = 'live'"), "3");
});

test("with two of three nodes killed, the last says so, and a new address logs in", async () => {
  nodes[2].process.child.kill("SIGKILL");
  await until("a warning", async () => /Degraded.*One more failure/s.test(await read(root, "overview")));
  nodes[1].process.child.kill("SIGKILL");
  const page = await newPage();
  await page.goto(quorate("console", "n1"));
  await page.getByText("1 of 3 nodes are up").waitFor();
  assert.match(await read(page, "nodes"), /Not available.*live.*down.*down/s);
  assert.equal((await page.request.get(`${nodes[0].base}/livez`)).status(), 200);
  assert.equal((await page.request.get(`${nodes[0].base}/readyz`)).status(), 503);
  assert.equal(await page.getByRole("button", { name: "Kill" }).count(), 0);
  killAll();
});

test("the demo's bank keeps its total while its first node is killed, and comes back", async () => {
  const page = await newPage();
  const { demo } = await openDemo(page);
  const place = () => page.getByRole("button", { name: "Add a node" }).boundingBox();
  const first = await place();
  const transfers = async () => parseInt((await page.locator(".bank p").innerText()).replace(",", ""));
  await page.getByRole("button", { name: "Kill" }).first().click();
  await page.getByRole("button", { name: "Restart" }).waitFor();
  const earlier = await transfers();
  await until("more transfers", async () => (await transfers()) > earlier + 20);
  await page.getByText("Degraded").waitFor();
  await page.getByText(/^node [23] took over \d+ ranges?$/).first().waitFor();
  assert.deepEqual(await place(), first);
  demo.type("SELECT 'total ' || sum(balance) FROM demo_bank;");
  await demo.said(/total 1000000/);
  await page.getByRole("button", { name: "Restart" }).click();
  await page.getByRole("button", { name: "Add a node" }).click();
  await page.getByText("4 of 4 nodes are up").waitFor();
  assert.match(await page.locator(".bank").innerText(), /holds 1,000,000.*All \d+ audits found/s);
});
