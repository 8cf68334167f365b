// Drives the system's Chromium. Errors and warnings in the console of a page fail its test.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { afterEach, beforeEach } from "node:test";
import { chromium } from "playwright-core";
import { assertEventually } from "./node.js";

const axeSource = createRequire(import.meta.url)("axe-core").source;
const SCREENSHOTS = resolve(import.meta.dirname, "../../screenshots");
const AXE_TRIES_MAX = 3;
const LAYOUT_WITHIN_MS = 5_000;
const FLAGS = [
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

export const THEMES = ["light", "dark"];
export const DESKTOP = { width: 1360, height: 860 };
export const PHONE = { width: 390, height: 844 };

/** The browser contexts of each running test; a subtest follows its parent. An open page would slow down all later tests. */
const contextsOfTests = [];
beforeEach(() => void contextsOfTests.push([]));
afterEach(() => Promise.all(contextsOfTests.pop().map((context) => context.close())));

function chromiumPath() {
  const names = [process.env.TROUPE_CHROMIUM, "chromium", "chromium-browser", "google-chrome"].filter(Boolean);
  for (const name of names) {
    try {
      return execFileSync("sh", ["-c", 'command -v "$0"', name], { encoding: "utf8" }).trim();
    } catch {
      // the next one
    }
  }
  throw new Error("no Chromium; run tests/setup chromium");
}

export function launch(...flags) {
  return chromium.launch({ executablePath: chromiumPath(), args: [...FLAGS, ...flags] });
}

/** Opens a page without cookies, until the test ends. `page.complaints` collects its errors and warnings. */
export async function open(browser, { theme = "light", viewport = DESKTOP } = {}) {
  const context = await browser.newContext({ viewport, colorScheme: theme, reducedMotion: "reduce" });
  contextsOfTests.at(-1).push(context);
  const page = await context.newPage();
  page.setDefaultTimeout(60_000);
  page.complaints = [];
  page.on("pageerror", (error) => page.complaints.push(`uncaught: ${error.message}`));
  page.on("console", (message) => {
    if (message.type() === "error" || message.type() === "warning") page.complaints.push(`console: ${message.text()}`);
  });
  return page;
}

/** A page that is logged in: by a link as the administrator, or with a key as its owner. */
export async function loggedIn(browser, node, options, key) {
  const page = await open(browser, options);
  await page.goto(key === undefined ? await node.loginLink() : node.base);
  if (key !== undefined) {
    await page.getByLabel("Key").fill(key);
    await page.getByRole("button", { name: "Sign in" }).click();
  }
  await page.getByRole("navigation", { name: "Main" }).waitFor();
  // Before the login, the request for the session answers 401.
  page.complaints = page.complaints.filter((complaint) => !complaint.includes("401"));
  return page;
}

/** Asserts that axe finds no violation. The check is repeated if the page changes while axe reads it. */
export async function assertAccessible(page, where) {
  if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(axeSource);
  for (let tries = 1; ; tries++) {
    const { violations, hasChanged } = await page.evaluate(runAxe);
    if (violations.length === 0) return;
    if (hasChanged && tries < AXE_TRIES_MAX) continue;
    const described = violations.map(
      ({ id, help, nodes }) => `${id}: ${help}\n${nodes.map((node) => `    ${node.target.join(" ")}: ${node.failureSummary}`).join("\n")}`,
    );
    assert.fail(`${where}: axe finds\n${described.join("\n")}`);
  }
}

/** Runs in the page. */
async function runAxe() {
  let hasChanged = false;
  const observer = new MutationObserver(() => (hasChanged = true));
  observer.observe(document.body, { childList: true, subtree: true, attributes: true });
  const { violations } = await globalThis.axe.run(document, { resultTypes: ["violations"] });
  observer.disconnect();
  return { violations, hasChanged };
}

/** Waits until no list and no part of the page is loading. */
export function loaded(page) {
  return page.waitForFunction(() => document.querySelector("[aria-busy=true], p[role=status] > .animate-spin") === null);
}

/** Asserts that the page needs no horizontal scrolling. */
export function assertFitsWidth(page, where) {
  return assertEventually(async () => {
    const excessPx = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
    assert.ok(excessPx <= 0, `${where}: the page is ${excessPx} px too wide`);
  }, LAYOUT_WITHIN_MS);
}

/** The same in each theme, without reloading the page. */
export async function assertAccessibleInBothThemes(page, where) {
  for (const theme of THEMES) {
    await page.emulateMedia({ colorScheme: theme });
    await assertAccessible(page, `${where} (${theme})`);
  }
}

export function assertNoComplaints(page, where) {
  assert.deepEqual(page.complaints, [], `${where}: the page complained`);
}

/** Saves a screenshot for review; nothing is compared. */
export async function screenshot(page, name) {
  mkdirSync(SCREENSHOTS, { recursive: true });
  await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`) });
}

/** The longest that the page's main thread was busy without a pause during `work`, in milliseconds of processor time: other programs of
 * the machine do not count. */
export async function longestTaskMs(browser, page, work) {
  await browser.startTracing(page, { categories: ["toplevel"] });
  await work();
  const { traceEvents } = JSON.parse((await browser.stopTracing()).toString());
  const threadOf = ({ pid, tid }) => `${pid} ${tid}`;
  const named = traceEvents.filter(({ name, args }) => name === "thread_name" && args.name === "CrRendererMain");
  const main = new Set(named.map(threadOf));
  const tasks = traceEvents.filter((event) => event.name.endsWith("RunTask") && event.tdur && main.has(threadOf(event)));
  assert.ok(tasks.length > 0, "the trace has no tasks");
  return Math.max(...tasks.map(({ tdur }) => tdur)) / 1_000;
}
