// The page of setup files, their objects, the matrix, rules with names, and the pages of owners and auditors.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { act, assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, visit } from "./support/browser.js";
import { CACHE, TroupeNode } from "./support/node.js";

const press = (scope, name) => scope.getByRole("button", { name, exact: true }).click();
const server = `command = "python3"\nargs = ["${join(CACHE, "../servers/serial.py")}"]`;
const SETUP = `
[servers.crm]
${server}
[servers.payroll]
${server}
[groups]
sales = {}
crm-team = { owns = ["crm"] }
audit = { audits = true }
[users]
ada = { groups = ["sales"] }
olga = { groups = ["crm-team"] }
ian = { groups = ["audit"] }
[rules]
sales-crm = { effect = "allow", callers = ["group:sales"], servers = ["crm"] }
no-hurry = { effect = "deny", callers = ["group:sales"], servers = ["payroll"], tools = ["hurry"] }
`;

describe("setup", () => {
  let node;
  let browser;
  const cells = (page, name) => page.getByRole("row").filter({ has: page.getByRole("rowheader", { name }) }).getByRole("cell").allInnerTexts();
  const pageOf = async (user) => {
    const { key } = await node.send("POST", "/api/v1/keys", { name: user, role: "user", user });
    const page = await loggedIn(browser, node, undefined, key);
    await page.getByRole("link", { name: "Access", exact: true }).click();
    return page;
  };

  before(async () => {
    node = await TroupeNode.start();
    await node.send("POST", "/api/v1/setup", { source: "company", files: [{ name: "company.toml", text: SETUP }] });
    browser = await launch();
  });
  after(async () => {
    await browser?.close();
    await node?.stop();
  });

  test("the matrix shows groups and single users", async () => {
    const page = await loggedIn(browser, node);
    await visit(page, "/access/matrix");
    await page.getByRole("columnheader", { name: "sales" }).waitFor();
    assert.deepEqual(await cells(page, "crm"), ["none", "none", "none", "all"]);
    await assertAccessibleOnAllScreens(page, "access-matrix");
    await page.getByLabel("User or key").fill("ada");
    await press(page, "Show rights");
    await page.getByRole("columnheader", { name: "user:ada" }).waitFor();
    assert.match((await cells(page, "payroll"))[0], /except hurry/);
    assertNoComplaints(page);
  });

  test("a managed rule is marked, and its edit warns and keeps its name", async () => {
    const page = await loggedIn(browser, node);
    await visit(page, "/access/rules");
    await act(page.getByRole("row", { name: /sales-crm Managed by the setup company/ }), "", "Edit");
    await page.getByRole("note").getByText("company").waitFor();
    await page.getByLabel("End", { exact: true }).fill("2099-01-31T18:00");
    await assertAccessibleOnAllScreens(page, "access-rule-edit");
    await press(page, "Save");
    await page.getByRole("row", { name: /sales-crm.*Expires/ }).waitFor();
    assert.equal((await node.get("/api/v1/access/rules")).total, 2);
    await assertAccessibleOnAllScreens(page, "access-rules-managed");
    assertNoComplaints(page);
  });

  test("an owner sees the rules and edits the settings of one server", async () => {
    const page = await pageOf("olga");
    await page.getByRole("row", { name: /sales-crm/ }).waitFor();
    assert.equal(await page.getByText("payroll").count(), 0);
    await visit(page, "/registry/servers/crm");
    await press(page, "Edit");
    await page.getByLabel("Call timeout (ms)").fill("9000");
    assert.equal(await page.getByLabel("Command").count(), 0);
    await assertAccessibleOnAllScreens(page, "server-edit-owner");
    await press(page, "Save");
    await page.getByText("crm saved").waitFor();
    assert.equal((await node.get("/api/v1/servers/crm")).operation.call_timeout_ms, 9000);
    await press(page, "Disable");
    await page.getByRole("note").getByText("company").waitFor();
    await press(page.getByRole("dialog"), "Disable");
    await page.getByRole("button", { name: "Enable" }).waitFor();
    assertNoComplaints(page);
  });

  test("an auditor reads users, rules and records", async () => {
    const page = await pageOf("ian");
    await page.getByRole("row", { name: /ian/ }).waitFor();
    assert.equal(await page.getByRole("button", { name: /^(Actions|Edit|Remove|Add)/ }).count(), 0);
    await page.getByRole("link", { name: "Access rules" }).click();
    await page.getByRole("row", { name: /no-hurry/ }).waitFor();
    assert.equal(await page.getByRole("button", { name: /^(Actions|Edit|Remove|Add rule)/ }).count(), 0);
    await page.getByRole("link", { name: "Audit log" }).click();
    await page.getByText("setup.apply").waitFor();
    await page.getByRole("link", { name: "Console", exact: true }).click();
    await page.getByRole("link", { name: "Export as JSON lines" }).waitFor();
    assert.deepEqual(await page.getByRole("navigation", { name: "Console" }).getByRole("link").allInnerTexts(), ["Calls"]);
    assertNoComplaints(page);
  });

  const choose = (page, files) =>
    page.locator("input[type=file]").setInputFiles(Object.entries(files).map(([name, text]) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) })));
  const groups = async () => (await node.get("/api/v1/groups")).items.map(({ name }) => name);

  test("a file is applied only as its plan has shown, and removes only on request", async () => {
    const page = await loggedIn(browser, node, { route: "/settings/setup" });
    const [plan, applied] = ["Plan", "Applied"].map((name) => page.getByRole("status", { name }));
    await choose(page, { "team.toml": "[groups.support]\n[users.grace]\n" });
    await plan.getByText("dry run: 2 to add, 0 to change, 0 to remove").waitFor();
    await node.send("POST", "/api/v1/users", { name: "grace" });
    await press(page, "Apply this plan");
    await page.getByRole("alert").getByText("review a new dry run").waitFor();
    assert.ok(!(await groups()).includes("support"));
    await node.send("DELETE", "/api/v1/users/grace");
    page.complaints = page.complaints.filter((complaint) => !complaint.includes("Failed to load resource"));
    await press(page, "Show plan");
    await press(page, "Apply this plan");
    await applied.getByText("2 added, 0 changed, 0 removed").waitFor();

    await node.send("POST", "/api/v1/keys", { name: "grace", role: "user", user: "grace" });
    await choose(page, { "team.toml": "[groups.support]\n" });
    await plan.getByText("no changes").waitFor();
    await page.getByLabel("--prune").check();
    await plan.waitFor({ state: "detached" });
    await press(page, "Show plan");
    await plan.getByText("risk (destroys): users grace").waitFor();
    await assertAccessibleOnAllScreens(page, "settings-setup");
    await press(page, "Apply this plan with its risks");
    await applied.getByText("0 added, 0 changed, 1 removed").waitFor();
    assertNoComplaints(page);
  });

  test("a planner exports and plans, and faulty files are refused", async () => {
    await node.send("POST", "/api/v1/setup", { source: "ci", files: [{ name: "ci.toml", text: 'groups.ci = { plans = true }\nusers.pia = { groups = ["ci"] }' }] });
    const { key } = await node.send("POST", "/api/v1/keys", { name: "pia", role: "user", user: "pia" });
    const page = await loggedIn(browser, node, undefined, key);
    await page.getByRole("link", { name: "Settings" }).click();
    const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Download the setup")]);
    assert.equal(readFileSync(await download.path(), "utf8"), (await node.get("/api/v1/setup")).text);
    await choose(page, { "latin.toml": [0x23, 0xfc] });
    await page.getByRole("alert").getByText("latin.toml is a folder, or is not UTF-8").waitFor();
    await choose(page, { "typo.toml": "\n[groups" });
    await page.getByRole("alert").getByText("typo.toml:2:").waitFor();
    await choose(page, { "a.toml": "[groups.a]", "b.toml": "[groups.b]" });
    await page.getByText("a.toml, b.toml").waitFor();
    await page.getByLabel("Source", { exact: true }).fill("letters");
    await press(page, "Show plan");
    await page.getByText("dry run: 2 to add").waitFor();
    assert.equal(await page.getByRole("button", { name: /^Apply/ }).count(), 0);
  });
});
