// Pages for tests, and their checks. Errors and warnings in the console of a page fail its test.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { afterEach, beforeEach } from "node:test";
import { standInForLocalModels } from "./model.js";

export { launch } from "./chromium.js";

const SCREENSHOTS = resolve(import.meta.dirname, "../../screenshots");
/** axe pauses after each rule with a timer of 0 ms, and a live page changes in these pauses. With microtasks, axe reads one state. */
const AXE = `((setTimeout) => {
  ${readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8")}
})((run, delayMs) => (delayMs ? setTimeout(run, delayMs) : queueMicrotask(run)))`;
const COLOUR_RULES = ["color-contrast", "link-in-text-block"];

export const DESKTOP = { width: 1440, height: 900 };
export const PHONE = { width: 390, height: 844 };

/** The browser contexts of each running test; a subtest follows its parent. An open page would slow down all later tests. */
const contextsOfTests = [];
beforeEach(() => void contextsOfTests.push([]));
afterEach(() => Promise.all(contextsOfTests.pop().map((context) => context.close())));

/** Opens a page without cookies, until the test ends. `page.complaints` collects its errors and warnings. */
export async function open(browser, { theme = "light", viewport = DESKTOP, localModelServers } = {}) {
  const context = await browser.newContext({ viewport, colorScheme: theme, reducedMotion: "reduce" });
  contextsOfTests.at(-1).push(context);
  await standInForLocalModels(context, localModelServers);
  const page = await context.newPage();
  page.setDefaultTimeout(60_000);
  page.complaints = [];
  page.on("pageerror", (error) => page.complaints.push(`uncaught: ${error.message}`));
  page.on("console", (message) => {
    if (message.type() === "error" || message.type() === "warning") page.complaints.push(`console: ${message.text()}`);
  });
  return page;
}

/** A page that is logged in: by a link as the administrator, or with a key as its owner. It shows `options.route`, by default the chat. */
export async function loggedIn(browser, node, options, key) {
  const page = await open(browser, options);
  const hash = `#${options?.route ?? "/chat"}`;
  await page.goto(key === undefined ? (await node.loginLink()).replace("#/login", hash) : `${node.base}/${hash}`);
  if (key !== undefined) {
    await page.getByLabel("Key").fill(key);
    await page.getByRole("button", { name: "Sign in" }).click();
  }
  await page.getByRole("navigation", { name: "Main" }).waitFor();
  // Before the login, the request for the session answers 401.
  page.complaints = page.complaints.filter((complaint) => !complaint.includes("401"));
  return page;
}

/** Opens a route of the UI, and waits until the page has its heading and no part of it is loading. */
export async function visit(page, route) {
  await page.evaluate(async (hash) => {
    if (location.hash === hash) return;
    location.hash = hash;
    await new Promise((changed) => addEventListener("hashchange", changed, { once: true }));
  }, `#${route}`);
  await page.waitForFunction(() => document.querySelector("h1") && !document.querySelector("[aria-busy=true], p[role=status] > .animate-spin"));
}

/** Runs in the page: examines the next frame as it will be painted. */
async function examine(runOnly) {
  await document.fonts.ready;
  await new Promise(requestAnimationFrame);
  // The newest observer is called last, when the page has adapted to its new sizes.
  await new Promise((resolved) => new ResizeObserver((_, observer) => resolved(observer.disconnect())).observe(document.body));
  for (const animation of document.getAnimations()) animation.finish();
  let hasPaused = false;
  scheduler.postTask(() => (hasPaused = true), { priority: "user-blocking" });
  const { violations } = await globalThis.axe.run(document, { runOnly, resultTypes: ["violations"] });
  const described = violations.map(
    ({ id, help, nodes }) => `${id}: ${help}\n${nodes.map((node) => `    ${node.target.join(" ")}: ${node.failureSummary}`).join("\n")}`,
  );
  return { described, hasPaused, excessPx: document.documentElement.scrollWidth - document.documentElement.clientWidth };
}

/** Asserts that axe finds no violation, and that the page needs no horizontal scrolling. `rules` selects rules of axe. */
export async function assertAccessible(page, where, rules) {
  if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(AXE);
  const { described, hasPaused, excessPx } = await page.evaluate(examine, rules);
  assert.ok(!hasPaused, `${where}: axe paused, so the page may have changed during the check`);
  assert.ok(described.length === 0, `${where}: axe finds\n${described.join("\n")}`);
  assert.ok(excessPx <= 0, `${where}: the page is ${excessPx} px too wide`);
}

/** The same in the light theme. The dark theme changes only colours, so only the rules for colours are checked again. */
export async function assertAccessibleInBothThemes(page, where, screenshotName) {
  for (const [theme, rules] of [["light"], ["dark", COLOUR_RULES]]) {
    await page.emulateMedia({ colorScheme: theme });
    await assertAccessible(page, `${where} (${theme})`, rules);
    if (screenshotName) await screenshot(page, `${theme}-${screenshotName}`);
  }
}

/** The same on a desktop and on a phone, without loading the page again. */
export async function assertAccessibleOnAllScreens(page, name) {
  for (const [device, viewport] of Object.entries({ desktop: DESKTOP, phone: PHONE })) {
    await page.setViewportSize(viewport);
    await assertAccessibleInBothThemes(page, `${name} on a ${device}`, `${device}-${name}`);
  }
}

/** Chooses an action in the menu of a table's row. `within` is the page, or the row if `name` is left empty. */
export async function act(within, name, action) {
  await within.getByRole("button", { name: `Actions for ${name}`, exact: name !== "" }).click();
  await within.getByRole("button", { name: action, exact: true }).click();
}

/** Enters several names into one field. */
export async function enter(dialog, label, ...names) {
  const field = dialog.getByLabel(label, { exact: true });
  for (const name of names) {
    await field.fill(name);
    await field.press("Enter");
  }
}

/** Waits until a change names this consequence, and confirms the change. */
export async function confirmChange(page, consequence, action = "Save") {
  const dialog = page.getByRole("dialog", { name: "Confirm the change" });
  await dialog.getByRole("listitem").filter({ hasText: consequence }).first().waitFor();
  await dialog.getByRole("button", { name: action, exact: true }).click();
}

/** Leaves out what the browser says of responses with this status. */
export function ignore(page, status) {
  page.complaints = page.complaints.filter((complaint) => !complaint.includes(String(status)));
}

export function assertNoComplaints(page, where) {
  assert.deepEqual(page.complaints, [], `${where}: the page complained`);
}

/** With TROUPE_SCREENSHOTS=1, saves a screenshot in tests/screenshots for review. Nothing is compared. */
export async function screenshot(page, name) {
  if (process.env.TROUPE_SCREENSHOTS) await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`) });
}
