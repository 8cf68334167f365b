// Warnings of the console: worst first, and the control of each remedy ends its warning.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, visit } from "./support/browser.js";
import { giveUpOn } from "./support/faults.js";
import { longTest } from "./support/long.js";
import { assertEventually, servers, TroupeNode } from "./support/node.js";

const RESULTS = { "server/discover": { supportedVersions: ["2026-07-28"], capabilities: { tools: {} } }, "tools/list": { tools: [] } };
const crm = createServer(async (request, response) => {
  if (request.headers.authorization !== "Bearer valid-token") return response.writeHead(401).end("The access token expired");
  const { id, method } = await json(request);
  response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify({ jsonrpc: "2.0", id, result: { resultType: "complete", ...RESULTS[method] } }));
});
let node;
let browser;

before(async () => {
  await once(crm.listen(0, "127.0.0.1"), "listening");
  node = await TroupeNode.start();
  browser = await launch();
  await node.addServer("billing", servers.troubled);
  const call = await node.mcp(node.key);
  for (let count = 0; count < 20; count++) await call("billing__list_invoices", { all: true });
  await node.addServer("reports", servers.troubled);
  await giveUpOn(node, "reports", 5);
  await node.send("PUT", "/api/v1/secrets/crm-token", { value: "former-value" });
  await node.send("POST", "/api/v1/servers", { name: "crm", url: `http://127.0.0.1:${crm.address().port}/mcp`, headers: { Authorization: `Bearer \${secret:crm-token}` } });
  await node.send("POST", "/api/v1/servers", { name: "wiki", command: join(node.folder, "deleted") });
  await call("crm__find").catch(String);
  await assertEventually(async () => assert.equal((await node.get("/api/v1/overview")).warnings.filter(({ severity }) => severity === "error").length, 3));
});
after(async () => {
  await browser?.close();
  await node?.stop();
  crm.close();
});

const warningsOf = (page) => page.getByRole("region", { name: "Needs attention" }).getByRole("listitem");
const withRole = async (role) => loggedIn(browser, node, {}, (await node.send("POST", "/api/v1/keys", { name: role, role })).key);

test("a user learns why a server is red, without its message and without options", async () => {
  const page = await withRole("user");
  await visit(page, "/registry/servers/reports");
  await page.getByText("This server has failed lately").waitFor();
  assert.doesNotMatch(await page.locator("main").innerText(), /too many|--sharing/);
  await assertAccessibleOnAllScreens(page, "remedies-user");
  await visit(page, "/registry/catalog");
  await page.getByRole("region", { name: "Entries" }).getByRole("listitem").first().getByText("/filesystem").waitFor();
  await assertAccessibleOnAllScreens(page, "remedies-user-catalog");
  assertNoComplaints(page, "a user");
});

longTest("the pages of a user fit on every screen while servers fail", async () => {
  await node.cli("user", "add", "ada");
  await node.send("PUT", "/api/v1/limits/daily", { calls: 5_000, per: "day", user: "ada" });
  const page = await loggedIn(browser, node, {}, (await node.send("POST", "/api/v1/keys", { name: "laptop", role: "user", user: "ada" })).key);
  for (const route of ["/chat", "/registry", "/registry/servers/crm", "/registry/servers/wiki", "/registry/virtual", "/accounts", "/approvals", "/keys", "/limits", "/documents"]) {
    await visit(page, route);
    await assertAccessibleOnAllScreens(page, `user${route.replaceAll("/", "-")}`);
  }
  assertNoComplaints(page, "the pages of a user");
});

test("an operator is told which remedies need an administrator", async () => {
  const page = await withRole("operator");
  await visit(page, "/console");
  await warningsOf(page).first().getByText("Replace secret: ask an administrator").waitFor();
});

test("a server that refuses its credentials shows a button to an administrator, and tells a user whom to ask", async () => {
  const admin = await loggedIn(browser, node);
  const main = admin.locator("main");
  await visit(admin, "/registry/servers/crm");
  await main.getByRole("button", { name: "Replace secret" }).waitFor();
  assert.doesNotMatch(await warningsOf(admin).first().innerText(), /`|troupe |add the header/);
  await visit(admin, "/registry/servers/crm/tools");
  const alert = main.getByRole("alert");
  await alert.getByText("The access token expired").waitFor();
  assert.doesNotMatch(await alert.innerText(), /`|troupe |add the header|ask an administrator/);
  await assertAccessibleOnAllScreens(admin, "remedies-tools");
  await alert.getByRole("button", { name: "Edit credentials" }).click();
  await admin.getByRole("dialog", { name: "Edit crm" }).getByLabel("URL", { exact: true }).waitFor();

  const user = await loggedIn(browser, node, {}, (await node.send("POST", "/api/v1/keys", { name: "reader", role: "user" })).key);
  for (const route of ["/registry/servers/crm", "/registry/servers/crm/tools"]) {
    await visit(user, route);
    await user.locator("main").getByText("ask an administrator").waitFor();
    assert.equal(await user.getByRole("button", { name: /credentials|secret/ }).count(), 0);
    assert.doesNotMatch(await user.locator("main").innerText(), /`|troupe server|troupe secret|add the header/);
  }
});

test("offline servers come before a failing tool, and each button leads to the end of its warning", async () => {
  const page = await loggedIn(browser, node);
  const [{ id }] = (await node.get("/api/v1/call-records?server=crm")).items;
  await visit(page, `/console/calls/${id}`);
  await page.getByText('the server returned HTTP 401: "The access token expired"').waitFor();
  await assertAccessibleOnAllScreens(page, "remedies-call");

  await visit(page, "/console");
  const dialog = page.getByRole("dialog");
  const assertTitles = (titles) => assertEventually(async () => assert.deepEqual(await warningsOf(page).getByRole("heading").allInnerTexts(), titles));
  const ofTools = ["reports: no answer from wait_and_read", "billing: only errors from list_invoices"];
  await assertTitles(["crm is offline", "wiki is offline", ...ofTools]);
  assert.doesNotMatch((await warningsOf(page).allInnerTexts()).join(), / --|troupe /);
  await assertAccessibleOnAllScreens(page, "remedies-overview");

  await page.getByRole("button", { name: "Replace secret" }).click();
  await dialog.getByLabel("Value").fill("valid-token");
  await dialog.getByRole("button", { name: "Save" }).click();
  await assertTitles(["wiki is offline", ...ofTools]);
  await page.getByRole("button", { name: "Edit command" }).click();
  await dialog.getByLabel("Command", { exact: true }).fill(servers.troubled.join(" "));
  await dialog.getByRole("button", { name: "Save" }).click();
  await assertTitles(ofTools);
  const call = await node.mcp(node.key);
  await call("billing__list_invoices");
  await assertTitles([ofTools[0]]);
  await page.getByRole("button", { name: "Restart" }).click();
  await dialog.getByRole("button", { name: "Restart" }).click();
  await assertTitles(["reports passed its health check after a change"]);
  await page.getByText("Waits for a successful call of wait_and_read").waitFor();
  await call("reports__wait_and_read", { folder: node.folder, name: "release" });
  await page.getByText("No warnings.").waitFor();
  assertNoComplaints(page, "remedies");
});
