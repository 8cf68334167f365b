// A team shares Troupe: users, groups, keys, access rules, limits and call records, as an administrator manages them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { DESKTOP, act, assertAccessibleInBothThemes, assertAccessibleOnAllScreens, assertNoComplaints, confirmChange, enter, ignore, launch, loggedIn, open, screenshot, visit } from "./support/browser.js";
import { longTest } from "./support/long.js";
import { TroupeNode, assertEventually, eventually, servers } from "./support/node.js";

const PAGES = { users: "", groups: "/groups", keys: "/keys", rules: "/rules", limits: "/limits", audit: "/audit" };

let node;
let browser;
/** The key of the program report-bot. */
let botKey;

before(async () => {
  node = await TroupeNode.start();
  browser = await launch();
  await node.addServer("everything", servers.everything);
});
after(async () => {
  await browser?.close();
  await node?.stop();
});

const row = (page, text) => page.getByRole("row").filter({ hasText: text });

async function callTool(tool, args, key, server = "everything") {
  const headers = { authorization: `Bearer ${key}`, "content-type": "application/json" };
  const body = JSON.stringify({ arguments: args });
  const answer = await fetch(`${node.base}/api/v1/servers/${server}/tools/${tool}/call`, { method: "POST", headers, body });
  return answer.status;
}

test("a person is added and invited, and signs in without the pages of administrators", async () => {
  const page = await loggedIn(browser, node);
  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Access" }).click();
  await page.getByText("No users yet").waitFor();

  await page.getByRole("button", { name: "Add user" }).click();
  const adding = page.getByRole("dialog", { name: "Add user" });
  await adding.getByLabel("Name", { exact: true }).fill("ada");
  await enter(adding, "Groups", "sales");
  await adding.getByRole("button", { name: "Add", exact: true }).click();
  await adding.getByText("group sales does not exist", { exact: true }).waitFor();
  ignore(page, 404);
  await adding.getByRole("button", { name: "Remove sales" }).click();
  await assertAccessibleInBothThemes(page, "the dialog to add a user");
  await adding.getByRole("button", { name: "Add", exact: true }).click();

  const invitation = page.getByRole("dialog", { name: "Invite ada" });
  const link = await invitation.getByText(/#\/login\?code=/).innerText();
  await invitation.getByText("The link works only on this machine").waitFor();
  await assertAccessibleInBothThemes(page, "an invitation link");
  await screenshot(page, "team-invitation");
  await invitation.getByRole("button", { name: "Done" }).click();
  await row(page, "ada").waitFor();

  const ada = await open(browser);
  await ada.goto(link);
  const places = ada.getByRole("navigation", { name: "Main" });
  await places.waitFor();
  assert.deepEqual(await places.getByRole("link").allInnerTexts(), ["Chat", "Registry"]);
  await ada.goto(`${node.base}/#/access`);
  await ada.getByText("There is no page at").waitFor();
  assert.equal(await ada.getByRole("heading", { name: "Access", exact: true }).count(), 0);

  await act(page, "ada", "Deactivate");
  await page.getByRole("dialog", { name: "Deactivate ada" }).getByRole("button", { name: "Deactivate" }).click();
  await row(page, "ada").getByText("deactivated").waitFor();
  await ada.reload();
  await ada.getByLabel("Key").waitFor();
  await act(page, "ada", "Activate");
  await row(page, "ada").getByText("deactivated").waitFor({ state: "detached" });
  // The session has ended for good.
  await ada.reload();
  await ada.getByLabel("Key").waitFor();
  await act(page, "ada", "Create invitation link");
  await ada.goto("about:blank");
  await ada.goto(await invitation.getByText(/#\/login\?code=/).innerText());
  await places.waitFor();
  assertNoComplaints(page, "managing users");
});

test("a group gets members, and a user another role", async () => {
  const page = await loggedIn(browser, node);
  await visit(page, "/access/groups");
  await page.getByText("No groups yet").waitFor();
  await page.getByRole("button", { name: "Add group" }).click();
  const dialog = page.getByRole("dialog", { name: "Add group" });
  await dialog.getByLabel("Name", { exact: true }).fill("sales");
  await enter(dialog, "Members", "ada", "zoe");
  await enter(dialog, "Single sign-on groups", "crm-users");
  await assertAccessibleInBothThemes(page, "the dialog to create a group");
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await dialog.getByRole("alert").waitFor();
  ignore(page, 404);
  await dialog.getByRole("button", { name: "Remove zoe" }).click();
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await dialog.waitFor({ state: "detached" });
  await row(page, "sales").getByText("ada").waitFor();

  await visit(page, "/access");
  await row(page, "ada").getByText("sales").filter({ visible: true }).waitFor();
  await act(page, "ada", "Edit");
  await page.getByRole("dialog", { name: "Edit ada" }).getByLabel("Role").selectOption("operator");
  await page.getByRole("button", { name: "Save" }).click();
  await row(page, "ada").getByText("operator").waitFor();
  const { role, groups } = await node.get("/api/v1/users/ada");
  assert.deepEqual({ role, groups }, { role: "operator", groups: ["sales"] });
  assertNoComplaints(page, "managing groups");
});

test("a program gets a key that is restricted and expires", async () => {
  const page = await loggedIn(browser, node);
  await visit(page, "/access");
  await page.getByRole("button", { name: "Add user" }).click();
  const adding = page.getByRole("dialog", { name: "Add user" });
  await adding.getByLabel("Name", { exact: true }).fill("report-bot");
  await adding.getByLabel("User type").selectOption("program");
  await adding.getByRole("button", { name: "Add", exact: true }).click();

  const dialog = page.getByRole("dialog", { name: "Create key" });
  await assertEventually(async () => assert.equal(await dialog.getByLabel("Owner").inputValue(), "report-bot"));
  await dialog.getByLabel("Name", { exact: true }).fill("report");
  await dialog.getByLabel("Expiry date").fill(`${new Date().getFullYear() + 10}-12-31`);
  await enter(dialog, "Allowed servers", "everything");
  await enter(dialog, "Allowed tools", "echo", "get-*");
  await assertAccessibleInBothThemes(page, "the dialog to create a key");
  await screenshot(page, "team-key");
  await dialog.getByRole("button", { name: "Create", exact: true }).click();
  botKey = await page.getByRole("dialog", { name: "Key created" }).getByText(/^trp_/).innerText();
  await page.getByRole("button", { name: "Done" }).click();

  await page.getByRole("link", { name: "API keys" }).click();
  const listed = row(page, "report-bot");
  await listed.getByText("everything: echo, get-*").filter({ visible: true }).waitFor();
  await listed.getByText(/, \d{4}, \d\d:\d\d:\d\d$/).waitFor();
  assert.equal(await callTool("echo", { message: "hello" }, botKey), 200);
  assert.equal(await callTool("toggle-simulated-logging", {}, botKey), 403);
  assertNoComplaints(page, "creating a key");
});

test("a user creates and revokes a key without an administrator", async () => {
  const { url } = await node.cli("user", "invite", "ada");
  const page = await open(browser);
  // The chat loads while the menu is open.
  const menu = page.getByRole("group", { name: /account and appearance/ });
  await page.route("**/Chat-*.js", (route) => menu.waitFor().then(() => route.continue()));
  await page.goto(url.replace("#/login", "#/chat"), { waitUntil: "commit" });
  await page.getByRole("button", { name: /account and appearance/ }).click();
  await page.getByLabel("Message", { exact: true }).waitFor();
  await page.getByRole("link", { name: "API keys" }).click();
  await page.getByRole("heading", { name: "My API keys" }).waitFor();
  ignore(page, 401); // before the login
  await page.getByRole("button", { name: "Create key" }).click();
  const dialog = page.getByRole("dialog", { name: "Create key" });
  assert.equal(await dialog.getByLabel("Owner").count(), 0);
  assert.equal(await dialog.getByRole("option", { name: /^Admin/ }).count(), 0);
  await dialog.getByLabel("Name", { exact: true }).fill("phone");
  await dialog.getByRole("button", { name: "Create", exact: true }).click();
  await page.getByRole("button", { name: "Done" }).click();
  await row(page, "phone").waitFor();
  await assertAccessibleInBothThemes(page, "the keys of a user");
  await screenshot(page, "team-own-keys");
  await act(page, "phone", "Revoke");
  await page.getByRole("dialog").getByRole("textbox").fill("phone");
  await page.getByRole("dialog").getByRole("button", { name: "Revoke", exact: true }).click();
  await row(page, "phone").waitFor({ state: "detached" });
  assertNoComplaints(page, "the keys of a user");
});

test("an access rule denies a call, and its explanation names the rule", async () => {
  const page = await loggedIn(browser, node);
  await visit(page, "/access/rules");
  await page.getByText("No access rules yet").waitFor();
  const explain = page.getByRole("region", { name: "Check access" });
  await explain.getByLabel("User or key").fill("report-bot");
  await explain.getByLabel("Tool", { exact: true }).fill("everything__get-sum");
  await explain.getByRole("button", { name: "Check access" }).click();
  await explain.getByText("allowed", { exact: true }).waitFor();

  await page.getByRole("button", { name: "Add rule" }).click();
  const dialog = page.getByRole("dialog", { name: "Add access rule" });
  await dialog.getByLabel("Deny").check();
  await enter(dialog, "Callers", "user:report-bot", "group:sales");
  await enter(dialog, "Servers", "everything");
  await enter(dialog, "Tools", "get-sum");
  await dialog.getByLabel("Condition").fill("arguments.a >");
  await dialog.getByLabel("Note").fill("Ask Grace for access");
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await dialog.getByRole("alert").waitFor();
  ignore(page, 422);
  await dialog.getByLabel("Condition").fill("arguments.a > 100");
  await assertAccessibleInBothThemes(page, "the dialog to add an access rule");
  await screenshot(page, "team-rule");
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await confirmChange(page, "report-bot", "Add");
  await page.getByRole("region", { name: "Access rules" }).getByText("if arguments.a > 100").waitFor();

  await explain.getByText("Call arguments").click();
  await explain.getByLabel("Arguments as JSON").fill('{"a": 101, "b": 1}');
  await explain.getByRole("button", { name: "Check access" }).click();
  await explain.getByText("denied", { exact: true }).waitFor();
  await explain.getByText(/Ask Grace for access/).waitFor();
  await assertAccessibleInBothThemes(page, "an explanation");
  await screenshot(page, "team-explanation");
  assert.equal(await callTool("get-sum", { a: 101, b: 1 }, botKey), 403);
  assert.equal(await callTool("get-sum", { a: 1, b: 1 }, botKey), 200);
  assertNoComplaints(page, "adding an access rule");
});

test("a limit and a budget are added, and the list shows their usage", async () => {
  const page = await loggedIn(browser, node);
  await visit(page, "/access/limits");
  await page.getByText("No limits yet").waitFor();
  await page.getByRole("button", { name: "Add limit" }).click();
  const dialog = page.getByRole("dialog", { name: "Add limit" });
  await dialog.getByLabel("Name", { exact: true }).fill("few");
  await dialog.getByLabel("Maximum calls").fill("1");
  await dialog.getByLabel("Period", { exact: true }).selectOption("day");
  await dialog.getByLabel("Server", { exact: true }).fill("everything");
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await row(page, "few").getByText("1 call per day").waitFor();
  assert.equal(await callTool("echo", { message: "one" }, botKey), 200);
  assert.equal(await callTool("echo", { message: "two" }, botKey), 429);
  await row(page, "few").getByText("1 of 1", { exact: true }).waitFor();

  await act(page, "few", "Edit");
  const editing = page.getByRole("dialog", { name: "Edit few" });
  await editing.getByLabel("Maximum calls").fill("1000");
  await editing.getByRole("button", { name: "Save" }).click();
  await row(page, "few").getByText("1,000 calls per day").waitFor();

  await page.getByRole("button", { name: "Add limit" }).click();
  await dialog.getByLabel("Name", { exact: true }).fill("spending");
  await dialog.getByLabel("Limit type", { exact: true }).selectOption("cost");
  await dialog.getByLabel("Maximum cost").fill("20");
  await dialog.getByLabel("Period", { exact: true }).selectOption("month");
  await dialog.getByLabel("Sharing").selectOption("user");
  await dialog.getByRole("group", { name: "Prices" }).getByLabel("Tool", { exact: true }).fill("everything__echo");
  await dialog.getByLabel("Price per call to everything__echo").fill("0.5");
  await assertAccessibleInBothThemes(page, "the dialog to add a budget");
  await screenshot(page, "team-budget");
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await row(page, "spending").getByText("cost of 20 per month for each user").waitFor();
  assert.equal(await callTool("echo", { message: "three" }, botKey), 200);
  await row(page, "spending").getByText("report-bot: 0.5 of 20", { exact: true }).waitFor();
  await page.getByRole("link", { name: "report-bot: 0.5 of 20" }).click();
  await page.getByRole("table", { name: "Limits of report-bot" }).getByText("19.5", { exact: true }).waitFor();
  assertNoComplaints(page, "managing limits");
});

test("call records are searched, opened and exported", async () => {
  await eventually("the last call recorded", 60_000, async () => {
    const { items } = await node.get("/api/v1/call-records?caller=report-bot&tool=echo&outcome=answered");
    return items.length === 3;
  });
  const page = await loggedIn(browser, node);
  await visit(page, "/access/calls?caller=report-bot");
  const panel = page.getByRole("main");
  await row(panel, "echo").first().waitFor();
  assert.equal(await panel.getByLabel("User or key").inputValue(), "report-bot");
  await panel.getByLabel("Outcome").selectOption("refused");
  await page.waitForURL(/outcome=refused/);
  await panel.getByLabel("Period").selectOption("30d");
  await page.waitForURL(/period=30d/);
  await panel.getByLabel("Tool", { exact: true }).fill("everything__get-sum");
  await panel.getByRole("button", { name: "Search", exact: true }).click();
  await page.waitForURL(/tool=everything__get-sum/);
  await row(panel, "echo").first().waitFor({ state: "detached" });
  await panel.getByRole("link", { name: "get-sum" }).click();
  await page.getByText(/Troupe refused the call, because access rule/).waitFor();
  await assertAccessibleInBothThemes(page, "the page of a call");
  await screenshot(page, "team-call");
  await page.goBack();

  const download = page.waitForEvent("download");
  await panel.getByRole("link", { name: "Export as JSON lines" }).click();
  const lines = readFileSync(await (await download).path(), "utf8").trim().split("\n");
  assert.deepEqual(lines.map((line) => JSON.parse(line)).map(({ name, outcome }) => [name, outcome]), [["get-sum", "refused"]]);

  await page.goto(`${node.base}/#/registry/servers/everything/tools?use=echo`);
  // The page has a link for the server, and one for the tool.
  await page.locator('main a[href*="tool="]', { hasText: "Call records" }).click();
  await row(panel, "echo").first().waitFor();
  await row(panel, "get-sum").first().waitFor({ state: "detached" });
  assertNoComplaints(page, "searching call records");
});

test("the page of a client shows why it is refused, and leads to the remedy", async () => {
  await node.cli("user", "add", "nightly", "--program");
  const { key } = await node.send("POST", "/api/v1/keys", { name: "cron", role: "user", user: "nightly" });
  await node.cli("limit", "set", "once", "--calls", "1/day", "--user", "nightly");
  assert.equal(await callTool("echo", { message: "one" }, key), 200);
  assert.equal(await callTool("echo", { message: "two" }, key), 429);
  const page = await loggedIn(browser, node);
  await visit(page, "/access/keys");
  await page.getByRole("link", { name: "cron", exact: true }).click();
  await page.getByRole("heading", { name: "nightly", level: 1 }).waitFor();
  await page.locator("tr[aria-current]", { hasText: "cron" }).waitFor();
  await row(page, "once").getByText("used up").waitFor();
  await page.getByRole("region", { name: "Who may use what" }).getByRole("link", { name: "everything", exact: true }).waitFor();
  await page.getByRole("region", { name: "Causes" }).getByText("T4013").waitFor();
  await assertAccessibleOnAllScreens(page, "team-client");
  await page.getByRole("link", { name: "Edit once" }).click();
  await page.getByRole("dialog", { name: "Edit once" }).getByRole("button", { name: "Cancel" }).click();
  await page.locator("tr[aria-current]", { hasText: "once" }).waitFor();

  await node.cli("key", "revoke", "cron");
  await visit(page, "/access/clients/cron");
  await page.getByText("The key cron was revoked").waitFor();
  await assertAccessibleInBothThemes(page, "the page of a revoked key");
  await page.getByRole("button", { name: "New key" }).click();
  const dialog = page.getByRole("dialog", { name: "Create key" });
  assert.equal(await dialog.getByLabel("Name", { exact: true }).inputValue(), "cron");
  assert.equal(await dialog.getByLabel("Owner").inputValue(), "nightly");
  await dialog.getByRole("button", { name: "Cancel" }).click();

  await visit(page, "/console/events");
  await page.getByRole("link", { name: "admin set a limit: once." }).click();
  await page.locator("tr[aria-current]", { hasText: "once" }).waitFor();
  assertNoComplaints(page, "the page of a client");
  await node.cli("limit", "remove", "once");
  await node.cli("user", "remove", "nightly");
});

longTest("the filled pages fit on every screen", async () => {
  const page = await loggedIn(browser, node);
  for (const [name, path] of Object.entries(PAGES)) {
    await visit(page, `/access${path}`);
    await page.getByRole("heading", { name: "Access", exact: true }).waitFor();
    await assertAccessibleOnAllScreens(page, `team-${name}`);
  }
  assertNoComplaints(page, "the filled pages");
});

test("groups, users, keys, rules and limits are removed", async () => {
  const page = await loggedIn(browser, node);
  const confirm = (name, action = "Remove") => page.getByRole("dialog", { name }).getByRole("button", { name: action, exact: true }).click();
  await visit(page, "/access/rules");
  await act(row(page, "get-sum"), "", "Remove");
  await confirm("Remove access rule");
  await page.getByText("No access rules yet").waitFor();

  await visit(page, "/access/limits");
  for (const name of ["few", "spending"]) {
    await act(page, name, "Remove");
    await confirm(`Remove ${name}`);
  }
  await page.getByText("No limits yet").waitFor();

  await visit(page, "/access/groups");
  await act(page, "sales", "Remove");
  await confirm("Remove sales");
  await page.getByText("No groups yet").waitFor();

  await visit(page, "/access/keys");
  await act(page, "report", "Revoke");
  await page.getByRole("dialog").getByRole("textbox").fill("report");
  await confirm("Revoke report", "Revoke");
  await row(page, "report-bot").waitFor({ state: "detached" });
  assert.equal(await callTool("echo", { message: "four" }, botKey), 401);

  await visit(page, "/access");
  await act(page, "ada", "Remove");
  await page.getByRole("dialog").getByRole("textbox").fill("ada");
  await confirm("Remove ada");
  await row(page, "ada").waitFor({ state: "detached" });
  assertNoComplaints(page, "removing");
});

test("a contractor gets only the wiki until Friday, in one dialog", async () => {
  await node.addServer("wiki", servers.time);
  const callsOf = async (key) => ({ wiki: await callTool("get_current_time", { timezone: "UTC" }, key, "wiki"), everything: await callTool("echo", { message: "hello" }, key) });
  const friday = new Date();
  friday.setDate(friday.getDate() + 7 + 5 - friday.getDay());
  const page = await loggedIn(browser, node, { route: "/access" });
  await page.getByRole("button", { name: "Add user" }).click();
  const adding = page.getByRole("dialog", { name: "Add user" });
  await adding.getByLabel("Name", { exact: true }).fill("kim");
  await adding.getByLabel("Only these").check();
  await adding.getByLabel("wiki").check();
  await adding.getByLabel("End date").fill(friday.toLocaleDateString("sv"));
  await assertAccessibleOnAllScreens(page, "team-contractor");
  await page.setViewportSize(DESKTOP);
  await adding.getByRole("button", { name: "Add", exact: true }).click();
  await page.getByRole("dialog", { name: "Invite kim" }).getByRole("button", { name: "Done" }).click();
  await row(page, "kim").filter({ hasText: "May use only wiki" }).getByText(/^Expires .*23:59:59$/).waitFor();
  assert.equal(Date.parse((await node.get("/api/v1/users/kim")).expires_at), friday.setHours(23, 59, 59, 999));
  const { key } = await node.send("POST", "/api/v1/keys", { name: "laptop", role: "user", user: "kim" });
  assert.deepEqual(await callsOf(key), { wiki: 200, everything: 403 });
  assert.deepEqual(await callsOf(node.key), { wiki: 200, everything: 200 });

  const who = page.getByRole("region", { name: "Who may use it" });
  await visit(page, "/registry/servers/everything");
  await who.getByText("user:kim may use only wiki").waitFor();
  assert.equal(await row(who, "kim").count(), 0);
  await visit(page, "/registry/servers/wiki");
  await row(who, "kim").filter({ hasText: "with laptop" }).getByText("open without an allow rule").waitFor();
  assert.equal(await who.getByText("may use only wiki").count(), 0);
  await assertAccessibleInBothThemes(page, "who may use a server", "team-callers");

  // An allow rule would do the opposite, and leads to the list.
  await visit(page, "/access/rules");
  await page.getByRole("button", { name: "Add rule" }).click();
  const rule = page.getByRole("dialog", { name: "Add access rule" });
  await rule.getByLabel("Allow", { exact: true }).check();
  await enter(rule, "Callers", "kim");
  await enter(rule, "Servers", "wiki");
  await rule.getByRole("button", { name: "Add", exact: true }).click();
  await rule.getByRole("button", { name: "Add anyway" }).waitFor();
  const [reason, buttons] = [await rule.getByText("Closes wiki").boundingBox(), await rule.locator("footer").boundingBox()];
  assert.ok(reason.y + reason.height <= buttons.y, "the reason is above the buttons");
  await rule.getByRole("link", { name: "choose “Only these” for kim" }).click();
  const own = page.getByRole("region", { name: "Servers of kim" });
  await own.getByLabel("everything").check();
  await own.getByLabel("wiki").uncheck();
  await own.getByRole("button", { name: "Save" }).click();
  await confirmChange(page, "wiki");
  await row(page.getByRole("region", { name: "Who may use what" }), "may use only everything").waitFor();
  assert.deepEqual(await callsOf(key), { wiki: 403, everything: 200 });

  const headers = { authorization: `Bearer ${key}`, "content-type": "application/json" };
  const second = await (await fetch(`${node.base}/api/v1/keys`, { method: "POST", headers, body: JSON.stringify({ name: "second", role: "user" }) })).json();
  await act(page, "laptop", "Revoke");
  const revoking = page.getByRole("dialog", { name: "Revoke laptop" });
  await revoking.getByRole("listitem").getByText("second").waitFor();
  await revoking.getByText("and end with it").waitFor();
  await revoking.getByRole("textbox").fill("laptop");
  await assertAccessibleInBothThemes(page, "the descendants of a key", "team-descendants");
  await revoking.getByRole("button", { name: "Revoke", exact: true }).click();
  await revoking.waitFor({ state: "detached" });
  assert.deepEqual(await callsOf(second.key), { wiki: 401, everything: 401 });
  assertNoComplaints(page, "a contractor");
});

test("a group gets only some servers, and a suspended key is marked", async () => {
  await node.send("POST", "/api/v1/users", { name: "lee", role: "user" });
  const { key } = await node.send("POST", "/api/v1/keys", { name: "tablet", role: "user", user: "lee" });
  const page = await loggedIn(browser, node, { route: "/access/groups" });
  await page.getByRole("button", { name: "Add group" }).click();
  const adding = page.getByRole("dialog", { name: "Add group" });
  await adding.getByLabel("Name", { exact: true }).fill("interns");
  await enter(adding, "Members", "lee");
  await adding.getByLabel("Only these").check();
  await adding.getByRole("checkbox", { name: "wiki" }).check();
  await adding.getByRole("button", { name: "Add", exact: true }).click();
  await confirmChange(page, "lee", "Add");
  await adding.waitFor({ state: "detached" });
  await row(page, "interns").getByText("May use only wiki").waitFor();
  assert.equal(await callTool("echo", { message: "hello" }, key), 403);

  await act(page, "interns", "Edit");
  const editing = page.getByRole("dialog", { name: "Edit interns" });
  assert.ok(await editing.getByRole("checkbox", { name: "wiki" }).isChecked());
  await editing.getByLabel("All servers", { exact: true }).check();
  await editing.getByRole("button", { name: "Save" }).click();
  await row(page, "interns").getByText("May use").waitFor({ state: "detached" });
  assert.equal(await callTool("echo", { message: "hello" }, key), 200);
  assertNoComplaints(page, "the servers of a group");
  await page.close();

  const headers = { authorization: `Bearer ${key}`, "content-type": "application/json" };
  await fetch(`${node.base}/api/v1/keys`, { method: "POST", headers, body: JSON.stringify({ name: "self-made", role: "user" }) });
  await node.kill();
  node.settings = { ...node.settings, TROUPE_EDGE_USER_KEYS: "false" };
  await node.spawn();
  const keys = await loggedIn(browser, node, { route: "/access/keys" });
  await row(keys, "self-made").getByText("suspended").waitFor();
  assert.equal(await keys.getByText("Refused while users' own keys are turned off.").count(), 1);
});
