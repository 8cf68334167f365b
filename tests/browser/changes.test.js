// Two administrators change the setup at once: no change undoes another unseen, each says what it will do, and a server has a way back.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { DESKTOP, act, assertAccessibleInBothThemes, assertAccessibleOnAllScreens, assertNoComplaints, confirmChange, enter, ignore, launch, loggedIn, visit } from "./support/browser.js";
import { TroupeNode, assertEventually, eventually, freePort, servers } from "./support/node.js";

let node;
let browser;
const keys = {};

const api = (method, path, body) => node.send(method, `/api/v1${path}`, body);
const read = (path) => api("GET", path);
const row = (page, text) => page.getByRole("row").filter({ hasText: text });
const press = (within, name) => within.getByRole("button", { name, exact: true }).click();
const dialogOf = (page, name) => page.getByRole("dialog", { name, exact: true });

before(async () => {
  node = await TroupeNode.start();
  browser = await launch();
  await node.addServer("time", servers.time);
  for (const name of ["shop", "wiki", "crm"]) await api("POST", "/servers", { name, url: `http://127.0.0.1:${await freePort()}/mcp`, headers: { Authorization: "Bearer old-Jv3kP8sXq" } });
  for (const name of ["anna", "ben"]) {
    await api("POST", "/users", { name, role: "admin" });
    keys[name] = (await api("POST", "/keys", { name: `${name}-laptop`, role: "admin", user: name })).key;
  }
  for (const name of ["bob", "carl", "erin"]) await api("POST", "/users", { name, role: "user" });
  await api("POST", "/groups", { name: "finance" });
  await api("POST", "/users", { name: "dave", role: "admin", groups: ["finance"] });
});
after(async () => {
  await browser?.close();
  await node?.stop();
});

const asAnna = (route) => loggedIn(browser, node, { route }, keys.anna);
const asBoth = (route) => Promise.all([asAnna(route), loggedIn(browser, node, { route }, keys.ben)]);

async function edit(page, name) {
  await act(page, name, "Edit");
  return dialogOf(page, `Edit ${name}`);
}

/** Submits a form, accepts its consequences if it has any, and waits until it is saved. */
async function save(form, action = "Save", saved = () => form.waitFor({ state: "detached" })) {
  const confirmation = dialogOf(form.page(), "Confirm the change");
  await press(form, action);
  await form.page().addLocatorHandler(confirmation, () => press(confirmation, action));
  await saved();
  await form.page().removeLocatorHandler(confirmation);
}

test("an end date does not make a demoted user an administrator again", async () => {
  const [anna, ben] = await asBoth("/access");
  const [hers, his] = [await edit(anna, "dave"), await edit(ben, "dave")];
  await hers.getByLabel("End date").fill("2099-01-15");
  await his.getByLabel("Role").selectOption("user");
  await press(his, "Remove finance");
  await save(his);

  await row(anna, "dave").getByText("user", { exact: true }).waitFor();
  assert.equal(await hers.getByLabel("End date").inputValue(), "2099-01-15", "the list follows, and the form stays");
  await save(hers);
  const { role, groups = [], expires_at } = await read("/users/dave");
  assert.deepEqual([role, groups, expires_at.slice(0, 7)], ["user", [], "2099-01"]);

  await visit(anna, "/access/clients/dave");
  await anna.getByText(/End date: Jan 15, 2099, 23:59:59/).waitFor();
  await press(anna, "History");
  await anna.getByRole("list", { name: "History" }).getByRole("listitem").filter({ hasText: "ben" }).filter({ hasText: "role:" }).waitFor();
  await assertAccessibleInBothThemes(anna, "the history of a user", "changes-history");
  assertNoComplaints(anna, "editing a user");
});

test("a sign-on value keeps the members and servers that a colleague gave the group", async () => {
  await api("POST", "/groups", { name: "sales", join: ["bob", "carl"] });
  const [anna, ben] = await asBoth("/access/groups");
  const [hers, his] = [await edit(anna, "sales"), await edit(ben, "sales")];
  await press(his, "Remove bob");
  await enter(his, "Members", "dave");
  await enter(his, "Owned servers", "crm");
  await save(his);
  await enter(hers, "Single sign-on groups", "crm-users");
  await enter(hers, "Members", "erin");
  await save(hers);
  const { named_members, owns, claims } = await read("/groups/sales");
  assert.deepEqual([named_members.toSorted(), owns, claims], [["carl", "dave", "erin"], ["crm"], ["crm-users"]]);
  assertNoComplaints(anna, "editing a group");
});

test("a note does not allow a user again, and the rule's history names both changes", async () => {
  const { id } = await api("POST", "/access/rules", { effect: "allow", callers: ["user:bob", "user:carl"], servers: ["wiki"] });
  const [anna, ben] = await asBoth("/access/rules");
  for (const page of [anna, ben]) await act(row(page, "wiki"), "", "Edit");
  const [hers, his] = [dialogOf(anna, "Edit access rule"), dialogOf(ben, "Edit access rule")];
  await press(his, "Remove user:bob");
  await press(his, "Save");
  await confirmChange(ben, "bob");
  await his.waitFor({ state: "detached" });
  await hers.getByLabel("Note").fill("for the handbook");
  await press(hers, "Save");
  await hers.waitFor({ state: "detached" });
  const { callers, note } = await read(`/access/rules/${id}`);
  assert.deepEqual([callers, note], [["user:carl"], "for the handbook"]);

  await act(row(anna, "wiki"), "", "History");
  const changes = anna.getByRole("list", { name: "History" }).getByRole("listitem").filter({ hasText: "access.change" });
  await assertEventually(async () => assert.deepEqual((await changes.allInnerTexts()).map((text) => /anna|ben/.exec(text)?.[0]), ["anna", "ben"]));
  await visit(anna, "/access/audit");
  await anna.getByLabel("Name of the acting user or key").fill("ben");
  await assertEventually(async () => assert.equal(await row(anna, "access.change").count(), 1));
  await api("DELETE", `/access/rules/${id}`);
  // The form asks the server, which is down, for its tools.
  ignore(anna, 502);
  assertNoComplaints(anna, "editing a rule");
});

test("another tick does not give a user back a server", async () => {
  const { id } = await api("POST", "/access/rules", { effect: "deny", callers: ["user:erin"], servers: ["*"], except_servers: ["shop", "wiki"] });
  const [anna, ben] = await asBoth("/access/clients/erin");
  const [hers, his] = [anna, ben].map((page) => page.getByRole("region", { name: "Servers of erin" }));
  const saved = (page) => () => page.getByText("Servers of erin saved").waitFor();
  await hers.getByLabel("crm").check();
  await his.getByLabel("shop").uncheck();
  await save(his, "Save", saved(ben));
  await save(hers, "Save", saved(anna));
  assert.deepEqual((await read(`/access/rules/${id}`)).except_servers.toSorted(), ["crm", "wiki"]);
  await assertEventually(async () => assert.ok(await his.getByLabel("crm").isChecked(), "an untouched form follows"));
  await api("DELETE", `/access/rules/${id}`);
  assertNoComplaints(anna, "the servers of a user");
});

test("a limit keeps a colleague's number, and asks about the same field and after a removal", async () => {
  await api("PUT", "/limits/fair", { calls: 10, per: "minute" });
  const [anna, ben] = await asBoth("/access/limits");
  const raise = async (page, calls) => {
    const form = await edit(page, "fair");
    await form.getByLabel("Maximum calls").fill(String(calls));
    return form;
  };
  let hers = await edit(anna, "fair");
  await save(await raise(ben, 100));
  await hers.getByLabel("Server", { exact: true }).fill("shop");
  await save(hers);
  const definition = async () => (await read("/limits/fair")).definition;
  assert.partialDeepStrictEqual(await definition(), { calls: 100, server: "shop" });

  await row(anna, "server shop").waitFor();
  await row(ben, "server shop").waitFor();
  hers = await raise(anna, 200);
  await hers.getByLabel("Period").selectOption("hour");
  await save(await raise(ben, 300));
  await press(hers, "Save");
  const conflict = dialogOf(anna, "Conflicting changes");
  await conflict.getByText(/Their value\s*300\s*Your value\s*200/).waitFor();
  await assertAccessibleOnAllScreens(anna, "changes-conflict");
  await anna.setViewportSize(DESKTOP);
  await press(conflict, "Cancel");
  assert.partialDeepStrictEqual(await definition(), { calls: 300, per: "minute" });
  await press(hers, "Save");
  await press(conflict, "Keep their values");
  await hers.waitFor({ state: "detached" });
  assert.partialDeepStrictEqual(await definition(), { calls: 300, per: "hour" });

  await row(ben, "per hour").waitFor();
  hers = await edit(anna, "fair");
  await act(ben, "fair", "Remove");
  await save(dialogOf(ben, "Remove fair"), "Remove");
  await hers.getByLabel("Server", { exact: true }).fill("wiki");
  await press(hers, "Save");
  await press(dialogOf(anna, "Removed in the meantime"), "Cancel");
  assert.equal((await read("/limits")).total, 0);
  ignore(anna, 404);
  assertNoComplaints(anna, "editing a limit");
});

test("a change between the read and the write starts the save again", async () => {
  await api("PUT", "/limits/raced", { calls: 10, per: "minute" });
  const anna = await asAnna("/access/limits");
  const hers = await edit(anna, "raced");
  await anna.route("**/api/v1/previews", (route) => api("PUT", "/limits/raced", { calls: 50, per: "minute" }).then(() => route.continue()), { times: 1 });
  await hers.getByLabel("Period").selectOption("day");
  await save(hers);
  assert.partialDeepStrictEqual((await read("/limits/raced")).definition, { calls: 50, per: "day" });
  await api("DELETE", "/limits/raced");
});

test("a description keeps a colleague's URL, timeout, labels and token", async () => {
  const [anna, ben] = await asBoth("/registry");
  const [hers, his] = [await edit(anna, "shop"), await edit(ben, "shop")];
  const url = `http://127.0.0.1:${await freePort()}/mcp?api_key=planted-Xw4nB9tL`;
  await hers.getByLabel("Description").fill("Orders");
  await his.getByLabel("URL", { exact: true }).fill(url);
  await his.getByLabel("Call timeout (ms)").fill("20000");
  await his.getByLabel("Labels").fill("production");
  await his.getByLabel(/value of/i).fill("Bearer new-Jv3kP8sXq");
  await save(his);
  const { operation } = await read("/servers/shop");
  assert.partialDeepStrictEqual(operation, { call_timeout_ms: 20000, labels: ["production"] });
  assert.ok(operation.transport.url.startsWith(url.split("?")[0]));
  await press(hers, "Save");
  await hers.waitFor({ state: "detached" });
  assert.partialDeepStrictEqual(await read("/servers/shop"), { description: "Orders", operation });

  await visit(anna, "/registry/servers/shop");
  await anna.getByText(url.split("?")[0]).first().waitFor();
  assert.ok(!(await anna.content()).includes("planted-Xw4nB9tL"), "the page shows the token");
  assertNoComplaints(anna, "editing a server");
});

test("adding a group or a virtual server replaces none, and a wrong member adds nothing", async () => {
  const [anna, ben] = await asBoth("/access/groups");
  const addGroup = async (page, name, ...members) => {
    await press(page, "Add group");
    const form = dialogOf(page, "Add group");
    await form.getByLabel("Name", { exact: true }).fill(name);
    await enter(form, "Members", ...members);
    return form;
  };
  const hers = await addGroup(anna, "support", "carl");
  await save(await addGroup(ben, "support", "bob"), "Add");
  await save(hers, "Add", () => hers.getByRole("alert").getByText(/support.* exists/).waitFor());
  assert.deepEqual((await read("/groups/support")).named_members, ["bob"]);

  const wrong = await addGroup(ben, "temps", "bob", "zoe");
  await wrong.getByLabel("Only these").check();
  await save(wrong, "Add", () => wrong.getByRole("alert").getByText("zoe").waitFor());
  assert.ok(!JSON.stringify([await read("/groups"), await read("/access/rules")]).includes("temps"));
  await press(wrong, "Cancel");

  await press(hers, "Cancel");
  for (const [page, tool] of [[anna, "convert_time"], [ben, "get_current_time"]]) {
    await visit(page, "/registry/new-virtual");
    await page.getByLabel("Name", { exact: true }).fill("clock");
    await page.getByRole("button", { name: new RegExp(`^Add.*${tool}`) }).click();
  }
  await press(ben, "Save");
  await ben.getByText("clock saved").waitFor();
  await press(anna, "Save");
  await anna.getByRole("alert").getByText(/clock.* exists/).waitFor();
  assert.deepEqual((await read("/virtual/clock")).definition.items.map(({ name }) => name), ["get_current_time"]);
});

test("a pasted server is broken, taken back and renamed", async () => {
  const anna = await asAnna("/registry");
  const [command, ...args] = servers.time;
  await press(anna, "Add server");
  const adding = dialogOf(anna, "Add server");
  await adding.getByLabel("Command", { exact: true }).fill("API_KEY=mcp-Xw4nB9tL python3 server.py");
  await adding.getByText("Begin with the program.").waitFor();
  assert.equal(await adding.getByLabel("Name", { exact: true }).inputValue(), "");
  await adding.getByText("Import file").click();
  await adding.getByLabel("Configuration file of an MCP client, or server.json").fill(JSON.stringify({ mcpServers: { pasted: { command, args, env: { API_TOKEN: "right-Jv3kP8sXq" } } } }));
  await press(adding, "Import");
  await adding.getByText("Added: pasted").waitFor();
  await eventually("the server online", 60_000, async () => (await read("/servers/pasted")).status === "online");

  await visit(anna, "/registry/servers/pasted");
  await press(anna, "Edit");
  const editing = dialogOf(anna, "Edit pasted");
  await editing.getByLabel("Command", { exact: true }).fill(servers.everything.join(" "));
  await press(editing, "Remove variable API_TOKEN");
  await save(editing);

  await press(anna, "Revert");
  const reverting = dialogOf(anna, "Revert pasted");
  await reverting.getByText(/mcp-server-time/).first().waitFor();
  await reverting.getByLabel("Environment variable API_TOKEN").fill("right-Jv3kP8sXq");
  await assertAccessibleInBothThemes(anna, "the way back", "changes-revert");
  await save(reverting, "Revert");
  const { transport } = (await read("/servers/pasted")).operation;
  assert.deepEqual([transport.command, transport.args, Object.keys(transport.env)], [command, args, ["API_TOKEN"]]);
  await anna.getByRole("link", { name: "History" }).click();
  await anna.getByRole("list", { name: "History" }).getByText(/mcp-server-everything/).first().waitFor();

  await press(anna, "Rename");
  await anna.getByLabel("New name").fill("kept");
  await save(dialogOf(anna, "Rename pasted"), "Rename");
  await anna.getByText(`${node.base}/mcp/servers/kept`).waitFor();
  ignore(anna, 404);
  assertNoComplaints(anna, "the way back");
});

test("removing a server names the rule, key and virtual server that use it, and marks them afterwards", async () => {
  await node.addServer("memory", servers.time);
  await api("POST", "/access/rules", { name: "notes", effect: "ask", callers: ["user:bob"], servers: ["memory"] });
  await api("POST", "/keys", { name: "notes-bot", role: "user", scope: { servers: ["memory"] } });
  await api("PUT", "/virtual/desk", { items: [{ server: "memory", name: "convert_time" }, { server: "time", name: "get_current_time" }] });
  const anna = await asAnna("/registry");
  await act(anna, "memory", "Disable");
  await dialogOf(anna, "Confirm the change").getByText("desk").first().waitFor();
  await anna.keyboard.press("Escape");
  assert.equal((await read("/servers/memory")).enabled, true);

  await act(anna, "memory", "Remove");
  const removing = dialogOf(anna, "Remove memory");
  for (const name of [/rule.* notes\b/, "notes-bot", "desk"]) await removing.getByRole("listitem").filter({ hasText: name }).first().waitFor();
  await assertAccessibleInBothThemes(anna, "the consequences of a removal", "changes-remove");
  await removing.getByRole("textbox").fill("memory");
  await press(removing, "Remove");
  await anna.getByText("memory removed").waitFor();

  for (const [route, name] of [["/access/rules", "notes"], ["/access/keys", "notes-bot"], ["/registry/virtual", "desk"]]) {
    await visit(anna, route);
    await row(anna, name).getByText("memory does not exist").waitFor();
  }
  await assertEventually(async () => assert.equal(await row(anna, "desk").getByRole("cell").nth(2).innerText(), "1"));
  await assertAccessibleInBothThemes(anna, "a missing server", "changes-missing");
  assertNoComplaints(anna, "removing a server");
});

test("a client is connected to a virtual server, with a key that works only there", async () => {
  await api("PUT", "/virtual/front", { items: [{ server: "time", name: "get_current_time" }] });
  const anna = await asAnna("/registry/virtual/front");
  await anna.getByRole("main").getByRole("link", { name: "Connect a client" }).click();
  await anna.getByLabel("Client", { exact: true }).selectOption({ label: "Other MCP client" });
  await press(anna, "Create key");
  const [url, header] = (await anna.getByText(/Bearer trp_/).innerText()).split("\n");
  assert.equal(url, `${node.base}/mcp/virtual/front`);
  const headers = { authorization: header.replace("Authorization: ", ""), "content-type": "application/json", accept: "application/json, text/event-stream" };
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "initialize", params: { protocolVersion: "2025-06-18", capabilities: {}, clientInfo: { name: "test", version: "1" } } });
  const statusAt = async (address) => (await fetch(address, { method: "POST", headers, body })).status;
  assert.deepEqual([await statusAt(url), await statusAt(`${node.base}/mcp`)], [200, 403]);
  assertNoComplaints(anna, "connecting a client");
});

test("a collection is added", async () => {
  const anna = await asAnna("/documents");
  await press(anna, "Add collection");
  await dialogOf(anna, "Add collection").getByLabel("Name").fill("handbook");
  await save(dialogOf(anna, "Add collection"), "Add");
  await anna.getByRole("button", { name: "Share handbook" }).waitFor();
  assertNoComplaints(anna, "adding a collection");
});

test("the rights of a user follow a colleague's rule", async () => {
  await api("POST", "/users", { name: "fay", role: "user" });
  await api("POST", "/servers", { name: "payroll", url: `http://127.0.0.1:${await freePort()}/mcp` });
  const anna = await asAnna("/access/matrix?caller=fay");
  const calls = (name) => row(anna, "payroll").getByRole("cell", { name, exact: true });
  const rule = await api("POST", "/access/rules", { effect: "allow", callers: ["user:fay"], servers: ["payroll"] });
  await calls("all").waitFor();
  await api("POST", "/access/rules", { effect: "deny", callers: rule.callers, servers: rule.servers });
  await calls("none").waitFor();
});

test("a withdrawal works without a preview, and deactivating oneself warns", async () => {
  const anna = await asAnna("/access");
  await act(anna, "anna", "Deactivate");
  const own = dialogOf(anna, "Deactivate anna");
  await own.getByRole("list", { name: "Consequences" }).getByText(/\byou/).first().waitFor();
  assert.equal(await own.getByText("at any time").count(), 0);
  await press(own, "Cancel");

  await anna.route("**/api/v1/previews", () => {});
  await act(anna, "carl", "Deactivate");
  await anna.getByText("The consequences are unknown").waitFor();
  await press(dialogOf(anna, "Deactivate carl"), "Deactivate");
  await row(anna, "carl").getByText("deactivated").waitFor();
});

test("a used invitation link and a demotion are explained", async () => {
  const ben = await loggedIn(browser, node, { route: "/access" }, keys.ben);
  const { url } = await api("POST", "/users/bob/invitation", {});
  await api("POST", "/login", { code: new URLSearchParams(url.split("?")[1]).get("code") });
  await ben.goto(url);
  await ben.getByText("you are still signed in as ben").waitFor();
  await api("PATCH", "/users/ben", { role: "user" });
  await ben.getByText("you now have the role user").waitFor();
  await ben.getByRole("textbox", { name: "Message" }).waitFor();
  assert.equal(await ben.getByText("No response").count(), 0);
});
