// Pictures of every page of the demo under load, into the folder that is the argument.
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { PAGES, killAll, launch, openDemo, pathOf } from "./lib.mjs";

const DESK = { width: 1280, height: 860 };
/** @type {[string, "light" | "dark", {width: number, height: number}][]} */
const LOOKS = [
  ["light", "light", DESK],
  ["dark", "dark", DESK],
  ["phone", "light", { width: 390, height: 800 }],
];
const EXPLAINED = `SELECT a.id / 125 AS branch, sum(b.balance) FROM demo_bank a JOIN demo_bank b ON b.balance = a.balance + 1
  WHERE a.id < 500 GROUP BY 1 ORDER BY 2 DESC LIMIT 3`;

const browser = await launch();
try {
  const page = await browser.newPage({ viewport: DESK });
  const { demo, base } = await openDemo(page);
  await page.getByRole("button", { name: "Add a node" }).click();
  await sleep(65_000);
  for (const name of PAGES) {
    if (name === "sessions") demo.type("BEGIN; UPDATE demo_bank SET balance = balance WHERE id = 0; SELECT pg_sleep(1.5); COMMIT;");
    if (name === "sessions") await sleep(800);
    await page.goto(base + pathOf(name) + (name === "plan" ? `?sql=${encodeURIComponent(EXPLAINED)}` : ""));
    for (const [look, colorScheme, viewport] of LOOKS) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(viewport);
      await page.screenshot({ path: `${process.argv[2]}/${name}-${look}.png`, fullPage: look === "phone" });
    }
  }
} finally {
  await browser.close();
  killAll();
}
