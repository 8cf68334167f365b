// Objects from setup files, the matrix, rules with names, and the pages of owners and auditors.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, visit } from "./support/browser.js";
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
    await page.getByRole("row", { name: /sales-crm Managed by the setup company/ }).getByRole("button", { name: "Edit" }).click();
    await page.getByRole("note").getByText("company").waitFor();
    await page.getByLabel("End", { exact: true }).fill("2099-01-31T18:00");
    await assertAccessibleOnAllScreens(page, "access-rule-edit");
    await press(page, "Save");
    await page.getByRole("row", { name: /sales-crm.*Ends/ }).waitFor();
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
    assert.equal(await page.getByRole("button", { name: /^(Edit|Remove|Add)/ }).count(), 0);
    await page.getByRole("link", { name: "Access rules" }).click();
    await page.getByRole("row", { name: /no-hurry/ }).waitFor();
    assert.equal(await page.getByRole("button", { name: /^(Edit|Remove|Add rule)/ }).count(), 0);
    await page.getByRole("link", { name: "Call records" }).click();
    await page.getByRole("link", { name: "Audit log" }).click();
    await page.getByText("setup.apply").waitFor();
    assertNoComplaints(page);
  });
});
