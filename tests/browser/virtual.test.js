// Virtual servers: made from what real servers offer, tried, changed, seen by who may only use them, and removed.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { PHONE, assertAccessible, assertNoComplaints, launch, loggedIn, screenshot } from "./support/browser.js";
import { TroupeNode, servers } from "./support/node.js";

let node;
let browser;

before(async () => {
  node = await TroupeNode.start();
  browser = await launch();
  await node.addServer("everything", servers.everything);
  await node.addServer("time", servers.time);
});
after(async () => {
  await browser?.close();
  await node?.stop();
});

/** Searches for a tool, resource or prompt of a server, and adds it. */
async function add(page, kind, words, name, server = "everything") {
  await page.getByLabel("Type", { exact: true }).selectOption({ label: kind });
  await page.getByRole("searchbox").fill(words);
  await page.getByRole("button", { name: `Add ${name} of ${server}`, exact: true }).click();
  await page.getByRole("button", { name: `Add again ${name} of ${server}`, exact: true }).waitFor();
}

test("a virtual server is made of chosen tools, resources and prompts, and tried", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/registry/virtual`);
  await page.getByText("No virtual servers yet").waitFor();
  await page.getByRole("link", { name: "Add virtual server" }).click();
  await page.getByRole("heading", { name: "Add virtual server" }).waitFor();

  await page.getByLabel("Name", { exact: true }).fill("Desk!");
  await page.getByText(/lower-case letters/).waitFor();
  await page.getByLabel("Name", { exact: true }).fill("desk");
  await page.getByLabel("Title", { exact: true }).fill("Help desk");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("1 problem to fix", { exact: true }).waitFor();

  await add(page, "Tools", "get-sum", "get-sum");
  await add(page, "Tools", "current time", "get_current_time", "time");
  await add(page, "Resources", "", "demo://resource/static/document/features.md");
  await add(page, "Prompts", "simple", "simple-prompt");

  await page.getByRole("button", { name: /^get-sum tool of everything/ }).click();
  await page.getByLabel("Name for clients").fill("add_to_forty");
  await page.getByLabel("Description for models").fill("Adds a number to forty.");
  await page.getByLabel("Source of b", { exact: true }).selectOption("hidden");
  await page.getByText(/required by the server/).waitFor();
  await screenshot(page, "virtual-edit-to-mend");
  await assertAccessible(page, "a virtual server that cannot be kept so");
  await page.getByRole("button", { name: "Save" }).click();
  assert.equal((await node.get("/api/v1/virtual")).total, 0, "an invalid definition is not stored");
  await page.getByLabel("Source of b", { exact: true }).selectOption("fixed");
  await page.getByLabel(/^Value/).fill("40");
  await page.getByLabel("Call timeout (ms)").fill("20000");
  await assertAccessible(page, "a virtual server that is edited");
  await screenshot(page, "virtual-edit");
  await page.getByRole("button", { name: "Save" }).click();

  await page.getByRole("heading", { name: "Help desk" }).waitFor();
  await page.getByText(`${node.base}/mcp/virtual/desk`).waitFor();
  await page.getByRole("button", { name: "Copy the endpoint" }).waitFor();
  await page.getByText("b = 40").waitFor();
  await screenshot(page, "virtual-overview");
  await assertAccessible(page, "a virtual server");
  const { definition } = await node.get("/api/v1/virtual/desk");
  assert.deepEqual(definition.items[0], {
    kind: "tool",
    server: "everything",
    name: "get-sum",
    as: "add_to_forty",
    description: "Adds a number to forty.",
    fixed: { b: 40 },
    timeout_ms: 20000,
  });
  assert.deepEqual(definition.items.slice(1).map(({ kind }) => kind), ["tool", "resource", "prompt"]);

  await page.getByRole("link", { name: /^Tools/ }).click();
  const form = page.locator("form").filter({ has: page.getByRole("button", { name: "Call" }) });
  await form.getByText("Adds a number to forty.").waitFor();
  assert.equal(await form.getByLabel(/^b\b/).count(), 0, "the form has no field for a fixed value");
  await form.getByLabel(/^a\b/).fill("2");
  await form.getByRole("button", { name: "Call" }).click();
  await page.getByText(/is 42/).first().waitFor();
  await screenshot(page, "virtual-try");
  await page.getByRole("link", { name: /^Resources/ }).click();
  await page.getByRole("button", { name: "Read" }).click();
  await page.getByText("Result", { exact: true }).waitFor();
  assertNoComplaints(page, "making a virtual server");
});

test("a virtual server is changed, with the keyboard alone, on a phone", async () => {
  const page = await loggedIn(browser, node, { viewport: PHONE, theme: "dark" });
  await page.goto(`${node.base}/#/registry/virtual/desk/edit`);
  const line = page.getByRole("button", { name: /^add_to_forty/ });
  await line.focus();
  await page.keyboard.press("Enter");
  await page.getByLabel("Source of b", { exact: true }).waitFor();
  assert.equal(await page.getByLabel("Source of b", { exact: true }).inputValue(), "fixed");
  assert.equal(await page.getByLabel(/^Value/).inputValue(), "40");
  await page.getByLabel("Title", { exact: true }).nth(1).fill("Add to forty");
  await page.getByRole("button", { name: "Move add_to_forty down" }).focus();
  await page.keyboard.press("Enter");
  await screenshot(page, "virtual-edit-dark-phone");
  await assertAccessible(page, "a virtual server that is edited on a phone");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByRole("heading", { name: "Help desk" }).waitFor();
  await screenshot(page, "virtual-overview-dark-phone");
  const { definition } = await node.get("/api/v1/virtual/desk");
  assert.deepEqual(definition.items.map((item) => item.as ?? item.name).slice(0, 2), ["get_current_time", "add_to_forty"]);
  assert.equal(definition.items[1].title, "Add to forty");
  assertNoComplaints(page, "changing a virtual server");
});

test("users can see and try virtual servers, and cannot change them", async () => {
  const { key } = await node.cli("key", "add", "reader", "--role", "user");
  const page = await loggedIn(browser, node, {}, key);
  await page.goto(`${node.base}/#/registry/virtual`);
  await page.getByRole("link", { name: "Help desk" }).waitFor();
  assert.equal(await page.getByRole("link", { name: "Add virtual server" }).count(), 0);
  await page.getByRole("link", { name: "Help desk" }).click();
  await page.getByText("Only administrators see").waitFor();
  assert.equal(await page.getByRole("link", { name: "Edit", exact: true }).count(), 0);
  assert.equal(await page.getByText("b = 40").count(), 0, "clients do not see fixed values");
  await screenshot(page, "virtual-read-only");
  await assertAccessible(page, "a virtual server for its users");
  await page.goto(`${node.base}/#/registry/virtual/desk/tools?use=add_to_forty`);
  await page.getByLabel(/^a\b/).fill("1");
  await page.getByRole("button", { name: "Call" }).click();
  await page.getByText(/is 41/).first().waitFor();
  await page.goto(`${node.base}/#/registry/virtual/desk/edit`);
  await page.getByText("There is no page at").waitFor();
  assertNoComplaints(page, "using a virtual server");
});

test("parts that no longer match their servers cause warnings, and a virtual server is removed after its name is typed", async () => {
  const page = await loggedIn(browser, node);
  await node.cli("server", "remove", "time");
  await page.goto(`${node.base}/#/registry/virtual/desk`);
  await page.getByText("Problems with included servers").waitFor();
  await screenshot(page, "virtual-warning");
  await page.goto(`${node.base}/#/registry/virtual/desk/edit`);
  await page.getByRole("button", { name: /^get_current_time/ }).click();
  await page.getByText(/these settings cannot be checked/).waitFor();
  await page.goto(`${node.base}/#/registry/virtual`);
  await page.getByRole("button", { name: "Actions for desk" }).click();
  await page.getByRole("button", { name: "Remove", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: "Remove desk" });
  const confirm = dialog.getByRole("button", { name: "Remove" });
  assert.ok(await confirm.isDisabled(), "not before the name is typed");
  await dialog.getByRole("textbox").fill("desk");
  await confirm.click();
  await page.getByText("No virtual servers yet").waitFor();
  assert.equal((await node.get("/api/v1/virtual")).total, 0);
});

test("a key that lists only the tool search is created, and the list of keys shows this", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/access/keys`);
  await page.getByRole("button", { name: "Create key" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name", { exact: true }).fill("small model");
  await dialog.getByLabel("Tools shown to MCP clients").selectOption("search");
  await screenshot(page, "keys-new");
  await assertAccessible(page, "the dialog to make a key");
  await dialog.getByRole("button", { name: "Create", exact: true }).click();
  await dialog.getByRole("button", { name: "Done" }).click();
  await page.getByRole("row", { name: /small model/ }).getByRole("cell", { name: "tool search", exact: true }).waitFor();
  const { items } = await node.get("/api/v1/keys");
  assert.equal(items.find((key) => key.name === "small model").tools, "search");
  await screenshot(page, "keys-list");
  assertNoComplaints(page, "making a key");
});
