// Console: two nodes seen from one of them; a node is invited, drained, undrained and removed.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assertAccessible, assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn } from "./support/browser.js";
import { TroupeNode, eventually } from "./support/node.js";

let alpha;
let beta;
let browser;

before(async () => {
  alpha = await TroupeNode.start("--name", "alpha");
  const { join } = await alpha.cli("node", "invite");
  beta = await TroupeNode.start("--name", "beta", "--join", join);
  await eventually("both nodes up", 60_000, async () => (await members()).every(({ state }) => state === "up"));
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await beta?.stop();
  await alpha?.stop();
});

async function members() {
  return (await alpha.get("/api/v1/cluster")).members;
}

async function openCluster() {
  const page = await loggedIn(browser, alpha);
  await page.goto(`${alpha.base}/#/console/cluster`);
  await page.getByRole("region", { name: "Members" }).waitFor();
  return page;
}

async function assertBothSeen(page) {
  for (const name of ["alpha", "beta"]) await page.getByRole("row").filter({ hasText: name }).first().waitFor();
}

/** Chooses an action for beta, and confirms it by typing the name of the node. */
async function confirmed(page, action) {
  await page.getByRole("button", { name: "Actions for beta" }).click();
  await page.getByRole("button", { name: action, exact: true }).click();
  const dialog = page.getByRole("dialog", { name: `${action} beta` });
  const confirm = dialog.getByRole("button", { name: action, exact: true });
  assert.ok(await confirm.isDisabled(), "not before it is confirmed by typing");
  await dialog.getByRole("textbox").fill("beta");
  await confirm.click();
  await dialog.waitFor({ state: "detached" });
}

test("both nodes are seen", async () => {
  const page = await openCluster();
  await assertBothSeen(page);
  await assertAccessibleOnAllScreens(page, "console-two-nodes");
  await assertBothSeen(page); // on a phone
  assertNoComplaints(page, "the cluster");
});

test("an invitation is shown once, to be copied", async () => {
  const page = await openCluster();
  await page.getByRole("button", { name: "Add a node" }).click();
  const dialog = page.getByRole("dialog", { name: "Add a node" });
  await dialog.getByText(/^troupe up --data DIR .* --join \S+$/).waitFor();
  await dialog.getByText("Only nodes on this machine can join").waitFor();
  await assertAccessible(page, "an invitation");
  // As on a page without HTTPS.
  await page.evaluate(() => {
    Object.defineProperty(navigator, "clipboard", { value: undefined });
    document.addEventListener("copy", () => (globalThis.copied = document.activeElement.value));
  });
  await dialog.getByRole("button", { name: "Copy command" }).click();
  assert.match(await page.evaluate(() => globalThis.copied), /^troupe up --data DIR .* --join \S+$/);
  await dialog.getByRole("button", { name: "Done" }).click();
  await dialog.waitFor({ state: "detached" });
  const audit = JSON.stringify(await alpha.get("/api/v1/audit"));
  assert.match(audit, /node\.invite/, "it is in the audit log");
});

test("actors of the other node are seen, live, and reached", async () => {
  const page = await loggedIn(browser, alpha);
  await page.goto(`${alpha.base}/#/console/actors`);
  await page.getByRole("searchbox").fill("beta registry");
  // The rows move when the filter takes effect.
  await page.getByRole("link", { name: "beta/registry" }).waitFor();
  await eventually("only actors of beta", 60_000, async () => (await page.getByRole("link", { name: /^alpha\// }).count()) === 0);
  await page.getByRole("link", { name: "beta/registry" }).click();
  await page.getByText("on beta").waitFor();
  await page.getByRole("region", { name: "State" }).waitFor();
  await page.getByRole("button", { name: "Suspend" }).click();
  await page.getByRole("button", { name: "Resume" }).waitFor();
  await page.goto(`${alpha.base}/#/console`);
  const warning = page.getByRole("listitem").filter({ hasText: "beta, node/registry: an operator suspended" });
  await warning.getByRole("button", { name: "Resume" }).click();
  await warning.waitFor({ state: "detached" });
  await page.goBack();
  await page.getByRole("button", { name: "Suspend" }).waitFor();
  assertNoComplaints(page, "an actor of the other node");
});

test("a search that was just typed does not undo a followed link", async () => {
  const page = await loggedIn(browser, alpha);
  await page.goto(`${alpha.base}/#/console/actors`);
  const address = await page.getByRole("searchbox").evaluate(async (field) => {
    field.value = "registry";
    field.dispatchEvent(new Event("input", { bubbles: true }));
    // As after a click: the address has changed, and the event has not arrived.
    history.pushState(null, "", "#/console/events");
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    return location.hash;
  });
  assert.equal(address, "#/console/events");
});

test("a node is drained, undrained and removed after typing its name", async () => {
  const page = await openCluster();
  const state = async () => (await members()).find(({ name }) => name === "beta")?.state;
  await confirmed(page, "Drain");
  await eventually("beta draining", 60_000, async () => (await state()) === "draining");
  await page.getByRole("row").filter({ hasText: "beta" }).getByText("draining").waitFor();
  await confirmed(page, "Undrain");
  await eventually("beta up", 60_000, async () => (await state()) === "up");
  await confirmed(page, "Remove");
  await eventually("beta gone", 60_000, async () => (await members()).length === 1);
  await page.getByRole("row").filter({ hasText: "beta" }).waitFor({ state: "detached" });
  assertNoComplaints(page, "draining and removing");
});
