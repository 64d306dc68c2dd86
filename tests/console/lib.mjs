// Processes and a browser for the console's tests. Everything listens on loopback.
import { spawn } from "node:child_process";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";

export const { QUORATE = "quorate", CHROMIUM, WORK = "." } = process.env;
export const PAGES = "overview nodes sessions statements plan ranges heat commits jobs charts settings".split(" ");

/** @type {import("node:child_process").ChildProcess[]} */
const children = [];

/** @param {string} name @returns {string} the path of a page */
export const pathOf = (name) => (name === "overview" ? "/" : `/${name}`);

/**
 * Asks until the answer is truthy.
 * @template T
 * @param {string} what @param {() => T | Promise<T>} ask @returns {Promise<NonNullable<T>>}
 */
export async function until(what, ask) {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(100)) {
    const answer = await ask();
    if (answer) return answer;
  }
  throw new Error(`waited in vain for ${what}`);
}

/**
 * Starts a program that keeps reading its input.
 * @param {string} program @param {string[]} args
 */
export function start(program, args) {
  const child = spawn(program, args, { cwd: WORK });
  children.push(child);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (output += data));
  return {
    child,
    /** @param {string} line */
    type: (line) => child.stdin.write(`${line}\n`),
    /** @param {RegExp} pattern */
    said: (pattern) => until(`${program} to say ${pattern}`, () => output.match(pattern)),
  };
}

export function killAll() {
  for (const child of children.splice(0)) child.kill("SIGKILL");
}

export function launch() {
  const args = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic"];
  return chromium.launch({ executablePath: CHROMIUM, args });
}

/**
 * Starts `quorate demo`, logs a page in, and starts the bank.
 * @param {import("playwright-core").Page} page
 */
export async function openDemo(page) {
  const demo = start(QUORATE, ["demo"]);
  demo.type("\\demo console");
  const [address, base] = await demo.said(/(http:\S+)\/login#\w+/);
  await page.goto(address);
  await page.getByRole("button", { name: "Start the bank" }).click();
  await page.locator("#total").waitFor();
  return { demo, base };
}
