// Every route in both themes and on a phone: axe finds nothing, nothing complains.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { assertAccessibleInBothThemes, assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, open, visit } from "./support/browser.js";
import { WITH_LONG_TESTS } from "./support/long.js";
import { TroupeNode, servers } from "./support/node.js";

/** A page of each section. The other routes are long tests. */
const QUICK_ROUTES = ["chat-welcome", "chat-answer", "registry-servers", "console-overview", "access-users", "not-found"];

let node;
let browser;
let routes;

before(async () => {
  node = await TroupeNode.start();
  browser = await launch();
  await node.addServer("time", servers.time);
  await node.addServer("everything", servers.everything);
  await node.cli("server", "add", "broken", "--wait", "0", "--", "sh", "-c", "echo out of ink >&2; exit 3");
  const desk = join(node.folder, "desk.json");
  const sum = { server: "everything", name: "get-sum", as: "add", fixed: { b: 40 } };
  const page = { kind: "resource", server: "everything", name: "demo://resource/static/document/features.md" };
  writeFileSync(desk, JSON.stringify({ title: "Help desk", items: [sum, page, { server: "broken", name: "print" }] }));
  await node.cli("virtual", "add", "desk", "--file", desk);
  const answer = await node.cli("ask", "what time is it in Tokyo?");
  const actors = await node.get("/api/v1/actors");
  const list = actors.items ?? actors;
  const registry = list.find(({ path }) => path === "node/registry");
  routes = {
    "chat-welcome": "/chat",
    "chat-answer": `/chat/${answer.conversation_id}`,
    accounts: "/accounts",
    "registry-servers": "/registry",
    "server-overview": "/registry/servers/everything",
    "server-tools": "/registry/servers/everything/tools",
    "server-broken": "/registry/servers/broken",
    "registry-virtual": "/registry/virtual",
    "virtual-overview": "/registry/virtual/desk",
    "virtual-tools": "/registry/virtual/desk/tools",
    "virtual-edit": "/registry/virtual/desk/edit",
    "virtual-new": "/registry/new-virtual",
    "registry-find": "/registry/tools",
    "registry-secrets": "/registry/secrets",
    "console-overview": "/console",
    "console-nodes": "/console/nodes",
    "console-tree": "/console/actors?view=tree",
    "console-tools": "/console/calls?view=tools",
    "console-events": "/console/events",
    "console-steps": "/console/events?kind=steps",
    "console-dead-letters": "/console/actors?view=dead-letters",
    "console-outcomes": "/console/calls?view=outcomes",
    "console-map": "/console/actors",
    "console-actors": "/console/actors?view=table",
    "console-actor": `/console/actors/${registry.id}`,
    "console-calls": "/console/actors?view=traces",
    "console-trace": `/console/traces/${answer.correlation_id}`,
    "access-users": "/access",
    "access-groups": "/access/groups",
    "access-keys": "/access/keys",
    "access-rules": "/access/rules",
    "access-limits": "/access/limits",
    "access-guards": "/access/guards",
    "console-records": "/access/calls?period=dates",
    "access-audit": "/access/audit",
    approvals: "/approvals",
    "not-found": "/no/such/page",
  };
});
after(async () => {
  await browser?.close();
  await node?.stop();
});

test("the routes, in both themes, on a desktop and on a phone", async (t) => {
  const page = await loggedIn(browser, node);
  for (const [name, route] of Object.entries(routes)) {
    if (!WITH_LONG_TESTS && !QUICK_ROUTES.includes(name)) continue;
    await t.test(name, async () => {
      await visit(page, route);
      await assertAccessibleOnAllScreens(page, name);
      assertNoComplaints(page, name);
    });
  }
});

test("the sign-in page, in both themes", async () => {
  const page = await open(browser);
  await page.goto(node.base);
  await page.getByLabel("Key").waitFor();
  await assertAccessibleInBothThemes(page, "login", "desktop-login");
});

test("a page opens although its address changes while its script loads", async () => {
  const page = await loggedIn(browser, node);
  await visit(page, "/chat");
  const script = new Promise((held) => page.route("**/assets/Console-*.js", held));
  await page.goto(`${node.base}/#/console`);
  await page.getByRole("main").getByText("Loading").waitFor();
  await page.goto(`${node.base}/#/console/actors?view=table`);
  await (await script).continue();
  await page.getByRole("table", { name: "Actors" }).waitFor();
  assertNoComplaints(page, "a slow script");
});

test("a chosen theme is remembered, and is there before the first paint", async () => {
  const page = await loggedIn(browser, node, { theme: "light" });
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const light = await background();
  await page.getByTitle("account and appearance").click();
  await page.getByText("Dark", { exact: true }).click();
  const dark = await background();
  assert.notEqual(dark, light);
  await page.reload({ waitUntil: "commit" });
  await page.waitForFunction(() => document.body !== null);
  assert.equal(await page.evaluate(() => document.documentElement.dataset.theme), "dark");
  await page.getByRole("navigation", { name: "Main" }).waitFor();
  assert.equal(await background(), dark);
});

test("the first paint is small", async () => {
  const page = await open(browser);
  const scripts = [];
  page.on("response", (response) => {
    if (response.url().endsWith(".js")) scripts.push(response);
  });
  await page.goto(node.base);
  await page.getByLabel("Key").waitFor();
  await page.waitForLoadState("networkidle");
  let bytes = 0;
  for (const response of scripts) {
    const sizes = await response.request().sizes();
    bytes += sizes.responseBodySize;
  }
  assert.ok(scripts.length > 0);
  console.log(`MEASURED initial JavaScript: ${Math.round(bytes / 1024)} kB compressed (limit 150 kB)`);
  assert.ok(bytes < 150 * 1024, `${bytes} bytes of JavaScript before the first page`);
});
