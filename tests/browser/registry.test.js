// Registry: a server is tested, added, tried, watched and removed, as an administrator does it.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { PHONE, act, assertAccessible, assertNoComplaints, confirmChange, ignore, launch, loggedIn, screenshot, visit } from "./support/browser.js";
import { GrpcShop, SHOP_PROTO } from "./support/grpc.js";
import { TroupeNode, assertEventually, eventually, servers, whyAbsent } from "./support/node.js";

let node;
let browser;

before(async () => {
  node = await TroupeNode.start();
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await node?.stop();
});

const row = (page, name) => page.getByRole("row").filter({ has: page.getByRole("button", { name: `Actions for ${name}`, exact: true }) });
const quoted = (command) => command.map((word) => (/\s/.test(word) ? `"${word}"` : word)).join(" ");

async function openDialog(page) {
  await page.goto(`${node.base}/#/registry`);
  await page.getByRole("button", { name: "Add server" }).click();
  return page.getByRole("dialog", { name: "Add server" });
}

test("a connection is tested before the server is added, and its status is pushed to the list", async () => {
  const page = await loggedIn(browser, node);
  const watcher = await loggedIn(browser, node);
  await watcher.goto(`${node.base}/#/registry`);
  await row(watcher, "troupe").waitFor();

  const dialog = await openDialog(page);
  await dialog.getByLabel("Command", { exact: true }).fill("no-such-command-anywhere");
  await dialog.getByRole("button", { name: "Test connection" }).click();
  await dialog.getByText("Connection failed").waitFor();
  assert.match(await dialog.innerText(), /no-such-command-anywhere/);

  await dialog.getByLabel("Command", { exact: true }).fill(quoted(servers.everything));
  await dialog.getByLabel("Name", { exact: true }).fill("everything");
  await dialog.getByRole("button", { name: "Test connection" }).click();
  await dialog.getByText("Connection successful").waitFor();
  assert.match(await dialog.innerText(), /\d+ tools/);
  await screenshot(page, "registry-add-tested");
  await assertAccessible(page, "the dialog to add a server");
  assert.equal((await node.get("/api/v1/servers")).total, 1, "testing saves nothing");

  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await page.waitForURL(/\/registry\/servers\/everything/);
  await page.getByRole("region", { name: "Tools to try" }).getByRole("link", { name: /^echo/ }).waitFor();
  assert.equal(await page.getByRole("region", { name: "Without result" }).count(), 0, "no empty charts");
  await screenshot(page, "server-new");
  await row(watcher, "everything").getByText("online", { exact: true }).waitFor();
  await screenshot(watcher, "registry-list");
  assertNoComplaints(watcher, "the list");
  assertNoComplaints(page, "adding a server");
});

test("the token of a URL is sent as a bearer token", async (t) => {
  const received = [];
  const remote = createServer((request, response) => {
    received.push(request.headers.authorization);
    response.writeHead(500).end();
  });
  await once(remote.listen(0, "127.0.0.1"), "listening");
  t.after(() => remote.close());
  const dialog = await openDialog(await loggedIn(browser, node));
  await dialog.getByText("Remote URL").click();
  await dialog.getByLabel("URL", { exact: true }).fill(`http://127.0.0.1:${remote.address().port}/mcp`);
  await dialog.getByLabel("Name", { exact: true }).fill("remote");
  await dialog.getByLabel("Token", { exact: true }).fill("Bearer 5f1c ");
  await dialog.getByRole("button", { name: "Test connection" }).click();
  await dialog.getByText("Connection failed").waitFor();
  assert.deepEqual([...new Set(received)], ["Bearer 5f1c"]);
});

test("a cancelled file dialog keeps the form open, and the result of a test is scrolled into view", async () => {
  const page = await loggedIn(browser, node, { viewport: PHONE });
  const dialog = await openDialog(page);
  await dialog.getByText("OpenAPI", { exact: true }).click();
  await dialog.getByLabel("Base URL of the API").fill("https://api.example.com");
  await dialog.getByLabel("OpenAPI document as a file").dispatchEvent("cancel");
  assert.equal(await dialog.getByLabel("Base URL of the API").inputValue(), "https://api.example.com");

  await dialog.getByText("Local command").click();
  for (let added = 0; added < 8; added++) await dialog.getByRole("button", { name: "Add variable" }).click();
  await dialog.getByLabel("Command", { exact: true }).fill("no-such-command-anywhere");
  await dialog.getByRole("button", { name: "Test connection" }).click();
  const result = dialog.getByText("Connection failed");
  await result.waitFor();
  await assertEventually(async () => {
    const [shown, footer] = [await result.boundingBox(), await dialog.locator("footer").boundingBox()];
    assert.ok(shown.y + shown.height <= footer.y, `the result is at ${shown.y} px, the buttons are at ${footer.y} px`);
  });
});

test("a new secret does not replace a secret with the same name", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/registry/secrets`);
  const dialog = page.getByRole("dialog", { name: "Add secret" });
  const add = async () => {
    await page.getByRole("button", { name: "Add secret" }).click();
    await dialog.getByLabel("Name", { exact: true }).fill("mail-token");
    await dialog.getByLabel("Value", { exact: true }).fill("Xw4nB9tL");
    await dialog.getByRole("button", { name: "Save" }).click();
  };
  await add();
  await page.getByRole("button", { name: "Actions for mail-token" }).waitFor();
  await add();
  await dialog.getByText(/mail-token.* exists/).waitFor();
  ignore(page, 412);
  assertNoComplaints(page, "adding secrets");
});

test("a tool is tried with a form made from its schema", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/registry/servers/everything/tools?use=get-sum`);
  const form = page.locator("form").filter({ has: page.getByRole("button", { name: "Call" }) });
  await form.getByLabel(/^a\b/).fill("19");
  await form.getByLabel(/^b\b/).fill("23");
  await form.getByRole("button", { name: "Call" }).click();
  await page.getByText(/is 42/).first().waitFor();
  await screenshot(page, "server-try-tool");
  await assertAccessible(page, "a tool's form with its result");
  assertNoComplaints(page, "trying a tool");
});

test("a client's configuration file is imported, and its secrets are never shown", async () => {
  const page = await loggedIn(browser, node);
  const planted = "planted-in-the-page-Jv3kP8sXq";
  const [command, ...args] = servers.time;
  const document = JSON.stringify({ mcpServers: { clock: { command, args, env: { API_TOKEN: planted } } } });
  const dialog = await openDialog(page);
  await dialog.getByText("Import file").click();
  await dialog.getByLabel("Configuration file of an MCP client, or server.json").fill(`// of my editor\n${document}`);
  await dialog.getByRole("button", { name: "Check file" }).click();
  await dialog.getByText("To add: clock").waitFor();
  await dialog.getByRole("button", { name: "Import", exact: true }).click();
  await eventually("the server imported", 60_000, async () => (await node.get("/api/v1/servers")).items.some(({ name }) => name === "clock"));
  await page.goto(`${node.base}/#/registry/servers/clock`);
  await page.getByText("online", { exact: true }).first().waitFor();
  await page.reload();
  await page.getByText("API_TOKEN").first().waitFor();
  assert.ok(!(await page.content()).includes(planted), "the page shows the secret");
  const stored = await page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }]));
  assert.ok(!stored.includes(planted), "the browser keeps the secret");
});

test("an import replaces a server only when that is chosen", async () => {
  const page = await loggedIn(browser, node);
  await node.send("POST", "/api/v1/servers", { name: "db", command: "staging", enabled: false });
  const command = async () => (await node.get("/api/v1/servers/db")).operation.transport.command;
  const dialog = await openDialog(page);
  await dialog.getByText("Import file").click();
  await dialog.getByLabel("Configuration file of an MCP client, or server.json").fill(JSON.stringify({ mcpServers: { db: { command: "prod" } } }));
  await dialog.getByRole("button", { name: "Import", exact: true }).click();
  const replace = dialog.getByRole("button", { name: "Replace db" });
  await replace.waitFor();
  assert.equal(await command(), "staging");
  await replace.click();
  await confirmChange(page, "replaces the server db", "Replace");
  await dialog.getByText("Changed: db").waitFor();
  assert.equal(await command(), "prod");
  await node.send("DELETE", "/api/v1/servers/db");
});

test("the settings of a server are edited and saved", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/registry/servers/clock`);
  await page.getByRole("button", { name: "Edit", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: "Edit clock" });
  await dialog.getByLabel("Owner").fill("team-time");
  await dialog.getByLabel("Call timeout (ms)").fill("20000");
  await dialog.getByLabel("Maximum concurrent calls per connection").fill("7");
  await dialog.getByLabel("Process sharing", { exact: true }).selectOption("per_principal");
  await dialog.getByLabel("MCP generation").selectOption("legacy");
  await dialog.getByLabel("Stateless").check();
  await dialog.getByLabel("Replicas").fill("2");
  await dialog.getByRole("button", { name: "Add timeout" }).click();
  await dialog.getByLabel("tool", { exact: true }).fill("convert_time");
  await dialog.getByLabel("Timeout of convert_time in milliseconds").fill("1500");
  await screenshot(page, "server-edit");
  await assertAccessible(page, "the dialog to edit a server");
  await dialog.getByRole("button", { name: "Save" }).click();
  await page.getByText("One per caller").waitFor();
  const { operation } = await node.get("/api/v1/servers/clock");
  const { owner, call_timeout_ms, calls_max, sharing, tool_timeouts_ms } = operation;
  assert.deepEqual(
    { owner, call_timeout_ms, calls_max, sharing, tool_timeouts_ms },
    { owner: "team-time", call_timeout_ms: 20000, calls_max: 7, sharing: "per_principal", tool_timeouts_ms: { convert_time: 1500 } },
  );
  assert.deepEqual([operation.stateless, operation.replicas, operation.generation], [true, 2, "legacy"]);
  const placement = page.getByRole("region", { name: "Placement" });
  await placement.getByText("Reason", { exact: true }).waitFor();
  await placement.getByRole("button", { name: "Move" }).click();
  await page.getByLabel("New home node").selectOption({ index: 1 });
  await assertAccessible(page, "the dialog to move a server");
  assertNoComplaints(page, "editing a server");
});

test("a list that was left is not read again for an earlier event", async () => {
  const page = await loggedIn(browser, node);
  await page.clock.install();
  const [socket] = await Promise.all([page.waitForEvent("websocket"), page.reload()]);
  const subscribed = socket.waitForEvent("framesent", ({ payload }) => payload.includes('"servers"'));
  await visit(page, "/registry?status=failing");
  await subscribed;
  await page.clock.pauseAt(Date.now() + 60_000);
  // The list lacks this server, so it plans to read itself again.
  const heard = socket.waitForEvent("framereceived", ({ payload }) => JSON.parse(payload).topic === "server");
  await Promise.all([heard, node.send("PATCH", "/api/v1/servers/clock", { labels: ["changed"] })]);
  await page.getByRole("link", { name: "Chat", exact: true }).click();
  await page.getByRole("heading", { name: "Registry" }).waitFor({ state: "detached" });
  await page.clock.runFor(1_000);
  assertNoComplaints(page, "after the list");
});

test("a dialog that is closed while it works still reports the result", async () => {
  const page = await loggedIn(browser, node, { route: "/registry" });
  const held = new Promise((hold) => page.route("**/api/v1/servers/clock", (route) => (route.request().method() === "DELETE" ? hold(route) : route.continue())));
  await act(page, "clock", "Remove");
  const dialog = page.getByRole("dialog", { name: "Remove clock" });
  await dialog.getByRole("textbox").fill("clock");
  await dialog.getByRole("button", { name: "Remove", exact: true }).click();
  const request = await held;
  await page.keyboard.press("Escape");
  await dialog.waitFor({ state: "detached" });
  await visit(page, "/chat");
  await request.fulfill({ status: 204 });
  await page.getByText("clock removed").waitFor();
  assertNoComplaints(page, "after the dialog");
});

test("a server is searched, disabled, and removed after its name is typed", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/registry`);
  await row(page, "clock").waitFor();
  await page.getByRole("searchbox", { name: "Search servers" }).fill("everyth");
  await row(page, "clock").waitFor({ state: "detached" });
  await row(page, "everything").getByRole("button", { name: "Actions for everything" }).click();
  await page.getByRole("button", { name: "Disable", exact: true }).click();
  await row(page, "everything").getByText("disabled", { exact: true }).waitFor();

  await row(page, "everything").getByRole("button", { name: "Actions for everything" }).click();
  await page.getByRole("button", { name: "Remove", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: "Remove everything" });
  const confirm = dialog.getByRole("button", { name: "Remove", exact: true });
  assert.ok(await confirm.isDisabled(), "not before the name is typed");
  await dialog.getByRole("textbox").fill("everything");
  await confirm.click();
  await row(page, "everything").waitFor({ state: "detached" });
  await eventually("the server gone", 60_000, async () => (await node.get("/api/v1/servers")).total === 2);
  assertNoComplaints(page, "changing the registry");
});

test("a gRPC service is added with its .proto file and a secret, and then uses server reflection", { skip: whyAbsent("grpc") }, async (t) => {
  const shop = await GrpcShop.start();
  t.after(() => shop.stop());
  const stored = await fetch(`${node.base}/api/v1/secrets/shop-token`, {
    method: "PUT",
    headers: { authorization: `Bearer ${node.key}`, "content-type": "application/json" },
    body: JSON.stringify({ value: "Hq7rT2mZ" }),
  });
  assert.ok(stored.ok, await stored.text());

  const page = await loggedIn(browser, node);
  const dialog = await openDialog(page);
  await dialog.getByText("gRPC", { exact: true }).click();
  await dialog.getByLabel("URL of the service").fill(shop.url);
  await dialog.getByLabel("Name", { exact: true }).fill("shop");
  await dialog.getByLabel("Service definition").selectOption(".proto files");
  await dialog.getByLabel("Choose .proto files").setInputFiles(SHOP_PROTO);
  assert.equal(await dialog.getByLabel("Path of file 1").inputValue(), "shop.proto");
  await dialog.getByRole("button", { name: "Add metadata" }).click();
  await dialog.getByLabel("metadata name").fill("authorization");
  await dialog.getByLabel("metadata value of authorization").fill("Bearer ${secret:shop-token}");
  await dialog.getByRole("button", { name: "Test connection" }).click();
  await dialog.getByText("Connection successful").waitFor();
  await screenshot(page, "registry-add-grpc");
  await assertAccessible(page, "the dialog to add a gRPC service");
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await page.waitForURL(/\/registry\/servers\/shop/);
  await page.getByText("online", { exact: true }).first().waitFor();

  const called = await fetch(`${node.base}/api/v1/servers/shop/tools/Diagnostics_GetMetadata/call`, {
    method: "POST",
    headers: { authorization: `Bearer ${node.key}`, "content-type": "application/json" },
    body: JSON.stringify({ arguments: {} }),
  });
  assert.match(await called.text(), /Bearer Hq7rT2mZ/, "the service receives the secret");

  const descriptors = async () => (await node.get("/api/v1/servers/shop")).operation.transport.descriptors;
  assert.ok(await descriptors(), "the compiled file is stored");
  await page.getByRole("button", { name: "Edit", exact: true }).click();
  const edit = page.getByRole("dialog", { name: "Edit shop" });
  await edit.getByLabel("Service definition").selectOption("Server reflection");
  await edit.getByRole("button", { name: "Save" }).click();
  await edit.waitFor({ state: "detached" });
  assert.equal(await descriptors(), undefined);
  assertNoComplaints(page, "a gRPC service");
});
