// The first minutes of an administrator, without the command line.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { act, assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, open, PHONE, visit } from "./support/browser.js";
import { assertEventually, servers, TroupeNode } from "./support/node.js";

let node;
let browser;

before(async () => {
  node = await TroupeNode.startWith(() => ({ TROUPE_CONSOLE_ERROR_MESSAGES: "admin" }), "--name", "alpha");
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await node?.stop();
});

const press = (scope, name) => scope.getByRole("button", { name, exact: true }).click();

test("a login link works in a tab that shows the sign-in page", async () => {
  const page = await open(browser);
  await page.goto(`${node.base}/#/login`);
  await page.getByLabel("Key").waitFor();
  await page.goto(await node.loginLink());
  await page.getByRole("navigation", { name: "Main" }).waitFor();
  await page.waitForURL(/#\/console$/);
});

test("a link that is followed while the session loads is not replaced by the first page", async () => {
  const page = await loggedIn(browser, node);
  // The address changes in the same task in which the session arrives, so the router has not heard of it yet.
  await page.addInitScript(() => {
    const read = Response.prototype.text;
    Response.prototype.text = async function () {
      const text = await read.call(this);
      if (this.url.endsWith("/api/v1/me")) location.hash = "#/approvals";
      return text;
    };
  });
  await page.goto(node.base);
  await page.getByRole("heading", { level: 1 }).waitFor();
  assert.equal(new URL(page.url()).hash, "#/approvals");
});

for (const [role, home] of Object.entries({ admin: "console", operator: "console", user: "chat" })) {
  test(`the role ${role} lands in the ${home}, and sees how to connect a client`, async () => {
    const { id, key } = await node.send("POST", "/api/v1/keys", { name: `landing-${role}`, role });
    const page = await loggedIn(browser, node, { route: "/", viewport: PHONE }, key);
    await page.waitForURL(`${node.base}/#/${home}`);
    await page.goto(node.base);
    await page.waitForURL(`${node.base}/#/${home}`);
    // With Approvals, the bar is at its fullest.
    await visit(page, "/approvals");
    for (const control of await page.getByRole("banner").locator("a:visible, button:visible").all()) {
      const { x, width } = await control.boundingBox();
      assert.ok(x >= 0 && x + width <= PHONE.width, await control.innerText());
    }
    await page.getByRole("banner").getByRole("link", { name: "Connect a client" }).click();
    await page.getByRole("heading", { name: "Connect a client" }).waitFor();
    // A key that was used would tick a step.
    await page.close();
    await node.cli("key", "revoke", id);
  });
}

test("a login code leaves the address of any page", async () => {
  const page = await loggedIn(browser, node);
  await page.waitForURL(/#\/chat$/);
  await page.getByRole("heading", { name: "What would you like to do?" }).waitFor();
});

test("a client is connected with a copied configuration, and its step gets a tick", async () => {
  const page = await loggedIn(browser, node, { route: "/" });
  const steps = page.getByRole("region", { name: "First steps" }).getByRole("listitem");
  const done = async () => (await steps.filter({ has: page.getByLabel("done") }).allInnerTexts()).map((text) => text.trim());
  await steps.nth(4).waitFor();
  assert.deepEqual(await done(), []);
  await node.reserveNewServers();
  await node.addServer("billing", servers.troubled);
  await steps.getByRole("link", { name: "Connect a client" }).click();
  await page.getByLabel("Client", { exact: true }).selectOption("Cursor");
  await press(page, "Create key");
  await page.getByText("Waiting for the first request").waitFor();
  const { url, headers } = JSON.parse(await page.getByText("mcpServers").innerText()).mcpServers.troupe;
  assert.equal(url, `${node.base}/mcp`);
  assert.match(await (await node.mcp(headers.Authorization.replace("Bearer ", "")))("billing__look_up"), /done/);
  await page.getByText("Cursor of admin is connected.").waitFor();
  await assertAccessibleOnAllScreens(page, "connect");
  await page.goBack();
  await assertEventually(async () => assert.deepEqual(await done(), ["Add a server", "Connect a client"]));
  assertNoComplaints(page, "connecting a client");
});

test("a setting hides error messages from operators", async () => {
  const call = await node.mcp(node.key);
  for (let count = 0; count < 20; count++) await call("billing__list_invoices", { all: true });
  const { key } = await node.send("POST", "/api/v1/keys", { name: "on-call", role: "operator" });
  await node.cli("access", "allow", "key:on-call", "billing");
  const read = async (path, key) => (await fetch(`${node.base}/api/v1/${path}`, { headers: { authorization: `Bearer ${key}` } })).text();
  await assertEventually(async () => assert.match(await read("overview", key), /calls_failing/));
  for (const path of ["call-history", "call-history/calls"]) assert.match(await read(path, node.key), /too many/);
  for (const path of ["call-history", "call-history/calls", "overview", "status", "events"]) assert.doesNotMatch(await read(path, key), /too many/);
});

test("Ctrl K leads to servers, nodes and tools, and Back keeps a search", async () => {
  const page = await loggedIn(browser, node);
  await visit(page, "/registry");
  await page.getByRole("searchbox").fill("bill");
  await page.waitForURL(/search=bill/);
  for (const [name, address] of Object.entries({ billing: /servers\/billing$/, alpha: /nodes\/alpha$/, quarterly: /tools\?use=quarterly_report$/ })) {
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Name" }).fill(name);
    await page.keyboard.press("Enter");
    await page.waitForURL(address);
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await page.goBack();
    await assertEventually(async () => assert.equal(await page.getByRole("searchbox", { name: /servers/ }).inputValue(), "bill"));
  }
  for (const [action, dialog] of Object.entries({ "add server": "Add server", "new key": "Create key", "invite user": "Add user" })) {
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Name" }).fill(action);
    await page.keyboard.press("Enter");
    await page.getByRole("dialog", { name: "Go to" }).waitFor({ state: "detached" });
    await page.getByRole("dialog", { name: dialog }).waitFor();
    await page.keyboard.press("Escape");
    await page.getByRole("dialog").waitFor({ state: "detached" });
  }
  await press(page, "Go to");
  await page.getByRole("option", { name: "Audit log" }).waitFor();
  await assertAccessibleOnAllScreens(page, "go-to");
  assertNoComplaints(page, "Ctrl K");
});

test("a node's page has its log and the checks of doctor", async () => {
  const page = await loggedIn(browser, node);
  await visit(page, "/console/nodes/alpha");
  await page.getByRole("list", { name: "Lines" }).getByText(/ info$/).first().waitFor();
  await press(page, "Run checks");
  await page.getByText(`${node.data}: writable`).waitFor();
  await assertAccessibleOnAllScreens(page, "console-node");
  assertNoComplaints(page, "a node's page");
});

test("a key is rotated, a collection shared and a server restarted", async () => {
  const page = await loggedIn(browser, node);
  const dialog = page.getByRole("dialog");
  await visit(page, "/access/keys");
  await act(page, "on-call", "Rotate");
  await press(dialog, "Rotate");
  assert.match(await (await node.mcp(await dialog.getByText(/^trp_/).innerText()))("billing__look_up"), /done/);
  await press(dialog, "Done");

  writeFileSync(join(node.folder, "rules.txt"), "The office opens at eight.");
  await node.cli("document", "add", join(node.folder, "rules.txt"), "--collection", "handbook");
  await visit(page, "/documents");
  await press(page, "Share handbook");
  await dialog.getByRole("combobox", { name: "Readers" }).fill("everyone");
  await page.keyboard.press("Enter");
  await press(dialog, "Save");
  await page.getByText("Shared with everyone").waitFor();

  await visit(page, "/registry/servers/billing");
  await press(page.locator("main header"), "Restart");
  await press(dialog, "Restart");
  await page.getByText("admin restarted the server billing.").waitFor();
  assertNoComplaints(page, "commands in the UI");
});

test("a downloaded backup undoes the change of a server's title", async () => {
  const page = await loggedIn(browser, node);
  const dialog = page.getByRole("dialog");
  await visit(page, "/console/nodes");
  await press(page, "Download a backup");
  await dialog.getByLabel("Passphrase", { exact: true }).fill("Grüße aus Köln???>>>");
  await dialog.getByLabel("Repeat the passphrase").fill("Grüße aus Köln???>>>");
  const [backup] = await Promise.all([page.waitForEvent("download"), press(dialog, "Download")]);
  await visit(page, "/registry/servers/billing");
  await press(page, "Edit");
  await dialog.getByLabel("Title").fill("Invoices");
  await press(dialog, "Save");
  await page.getByRole("heading", { name: "Invoices" }).waitFor();
  await visit(page, "/console/nodes");
  await press(page, "Restore a backup");
  await dialog.getByLabel("Backup file").setInputFiles(await backup.path());
  await dialog.getByLabel("to confirm").fill("replace-everything");
  await press(dialog, "Restore");
  await page.getByText(/^The backup of .* is restored/).waitFor();
  assert.notEqual((await node.get("/api/v1/servers/billing")).title, "Invoices");
  assertNoComplaints(page, "backup and restore");
});
