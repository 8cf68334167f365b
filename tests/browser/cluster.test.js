// Console: two nodes seen from one of them; a node is invited, drained, undrained and removed. Then four faults on three nodes.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assertAccessible, assertAccessibleOnAllScreens, assertNoComplaints, DESKTOP, launch, loggedIn, open, visit } from "./support/browser.js";
import { causeFourFaults } from "./support/faults.js";
import { TroupeNode, assertEventually, eventually } from "./support/node.js";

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
  await page.goto(`${alpha.base}/#/console/actors?view=table`);
  await page.getByRole("searchbox").fill("beta registry");
  // The rows move when the filter takes effect.
  await page.getByRole("link", { name: "beta/registry" }).waitFor();
  await eventually("only actors of beta", 60_000, async () => (await page.getByRole("link", { name: /^alpha\// }).count()) === 0);
  await page.getByRole("link", { name: "beta/registry" }).click();
  await page.getByText("on beta").waitFor();
  await page.getByRole("region", { name: "State" }).waitFor();
  await page.getByRole("button", { name: "Suspend" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Suspend" }).click();
  await page.getByRole("button", { name: "Resume" }).waitFor();
  await page.goto(`${alpha.base}/#/console`);
  const warning = page.getByRole("listitem").filter({ hasText: /node\/registry is suspended\s*beta/ });
  await warning.getByRole("button", { name: "Resume" }).click();
  await warning.waitFor({ state: "detached" });
  await page.goBack();
  await page.getByRole("button", { name: "Suspend" }).waitFor();
  assertNoComplaints(page, "an actor of the other node");
});

test("a search that was just typed does not undo a followed link", async () => {
  const page = await loggedIn(browser, alpha);
  await page.goto(`${alpha.base}/#/console/actors?view=table`);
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
  await page.getByRole("row").filter({ hasText: "beta" }).getByText("drained").waitFor();
  await confirmed(page, "Undrain");
  await eventually("beta up", 60_000, async () => (await state()) === "up");
  await confirmed(page, "Remove");
  await eventually("beta gone", 60_000, async () => (await members()).length === 1);
  await page.getByRole("row").filter({ hasText: "beta" }).waitFor({ state: "detached" });
  assertNoComplaints(page, "draining and removing");
});

test("four faults are on the first page; each has its cause one click away, and its remedy two", async (t) => {
  const nodes = [];
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  await TroupeNode.startCluster(nodes);
  await causeFourFaults(nodes);
  const page = await open(browser);
  await page.goto(await nodes[0].loginLink());
  const warnings = page.getByRole("region", { name: "Needs attention" }).getByRole("listitem");
  const warning = (text) => warnings.filter({ hasText: text });
  const calls = page.getByRole("table", { name: "Calls", exact: true });

  async function assertInSight(locator) {
    await assertEventually(async () => {
      const { y, height } = await locator.boundingBox();
      assert.ok(y >= 0 && y + height <= DESKTOP.height, `${locator} is outside of the screen`);
    });
  }
  async function assertPage(name) {
    await assertAccessibleOnAllScreens(page, `faults-${name}`);
    await page.setViewportSize(DESKTOP);
  }
  /** From the Overview, one click leads to the cause, and the next one to the dialog of the remedy. */
  async function follow(name, link, causes, remedy, dialog) {
    await warning(name).getByRole("link", { name: link, exact: true }).click();
    await page.waitForURL(/\/(servers|clients)\//);
    for (const cause of causes) await cause.first().waitFor();
    for (const onTop of [warning(name), remedy]) await assertInSight(onTop);
    await assertPage(name);
    await remedy.click();
    await page.getByRole("dialog", { name: dialog }).waitFor();
    await page.keyboard.press("Escape");
    await visit(page, "/console");
  }

  for (const name of ["wait_and_read", "list_invoices", "nightly-batch", "old-laptop"]) await assertInSight(warning(name));
  page.complaints = page.complaints.filter((complaint) => !complaint.includes("401")); // before the login
  assert.equal(await warnings.count(), 4);
  await assertInSight(page.getByRole("region", { name: "Worst first" }).getByRole("row").nth(1));
  await page.getByRole("link", { name: "1 server fails" }).waitFor();
  await assertPage("overview");

  const button = (name) => page.getByRole("button", { name, exact: true });
  const tool = (name) => page.getByRole("table", { name: "Calls by tool" }).getByRole("row").filter({ hasText: name }).filter({ hasText: /100\s%/ });
  await follow("wait_and_read", "reports: no answer from wait_and_read", [tool("wait_and_read"), calls.getByText("cancelled")], warning("wait_and_read").getByRole("button", { name: "Restart" }), "Restart reports");
  await follow("list_invoices", "billing: only errors from list_invoices", [tool("list_invoices"), calls.getByText("too many connections")], button("Edit"), "Edit billing");
  await follow("nightly-batch", "Raise limit", [page.getByRole("region", { name: "Limits", exact: true }).getByText("used up")], page.getByRole("link", { name: "Edit batch-daily" }), "Edit batch-daily");
  await follow("old-laptop", "Replace key", [page.getByText("The key old-laptop was revoked")], button("New key").first(), "Create key");

  // Later successes do not hide the errors, and watching leaves no entry in the audit log.
  const call = await nodes[0].mcp(nodes[0].key);
  for (let count = 0; count < 5; count++) await call("billing__look_up");
  await visit(page, "/registry/servers/billing");
  await page.getByRole("heading", { name: "Latest calls without result" }).waitFor();
  await assertEventually(async () => assert.equal(await calls.getByText("too many connections").count(), 5));
  await visit(page, "/console/calls");
  await calls.waitFor();
  assert.deepEqual((await nodes[0].get("/api/v1/audit")).items.filter(({ action }) => action === "calls.read"), []);

  await visit(page, "/registry");
  await page.getByRole("row", { name: /^online billing .* 125 20 / }).waitFor();
  await visit(page, "/registry?status=failing");
  await page.getByRole("button", { name: "failing 1" }).waitFor();
  await page.getByRole("row", { name: /^failing reports / }).waitFor();
  await page.getByText(/^1 of 1 server/).waitFor();
  await assertPage("servers");

  await visit(page, "/console");
  await warning("wait_and_read").getByRole("button", { name: "Dismiss" }).click();
  await warning("wait_and_read").waitFor({ state: "detached" });
  await page.getByRole("link", { name: "1 server fails" }).waitFor({ state: "detached" });
  assertNoComplaints(page, "four faults");
});
