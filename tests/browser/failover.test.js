// Console of a busy cluster: three nodes, ten servers (one failing, one slow) and three clients. Then nodes fail.
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { assertAccessible, assertAccessibleOnAllScreens, assertNoComplaints, DESKTOP, launch, loggedIn, PHONE, screenshot, visit } from "./support/browser.js";
import { crashTwice } from "./support/faults.js";
import { assertEventually, eventually, servers, TroupeNode } from "./support/node.js";

const HEALTHY = ["calendar", "crm", "mail", "orders", "stock", "tickets", "time", "wiki"];
const PASSWORD = "correcthorse";
const WITHIN_MS = 120_000;

const nodes = [];
/** The requests that the webhook has taken. It refuses the first one. */
const delivered = [];
let requests = 0;
const webhook = createServer(async (request, response) => {
  const body = await text(request);
  if (requests++ > 0) delivered.push({ ...request.headers, body });
  response.writeHead(requests > 1 ? 204 : 503).end();
});
const keys = {};
let browser;

before(async () => {
  await once(webhook.listen(0, "127.0.0.1"), "listening");
  await TroupeNode.startCluster(nodes, { TROUPE_CONSOLE_WEBHOOK_URL: `http://127.0.0.1:${webhook.address().port}`, TROUPE_CONSOLE_WEBHOOK_SECRET: "password" });
  await nodes[0].send("PUT", "/api/v1/secrets/password", { value: PASSWORD });
  for (const name of [...HEALTHY, "billing", "reports"]) await nodes[0].addServer(name, servers.troubled, "--sharing", "shared", "--env", "DATABASE=${secret:password}");
  for (const [name, role] of Object.entries({ "support-desk": "user", "nightly-batch": "user", dashboard: "user", "on-call": "operator" })) {
    keys[name] = (await nodes[0].send("POST", "/api/v1/keys", { name, role })).key;
  }
  const [desk, batch, dashboard] = await Promise.all(nodes.map((node, index) => node.mcp(Object.values(keys)[index])));
  await nodes[0].send("PUT", "/api/v1/servers/reports/tools/quarterly_report/expected-duration", { duration_ms: 500 });
  const slow = [1, 2, 3].map(() => dashboard("reports__quarterly_report"));
  for (const name of [...HEALTHY, "billing", "billing"]) await desk(`${name}__look_up`);
  for (let count = 0; count < 20; count++) await batch("billing__list_invoices", { all: true });
  await Promise.all(slow);
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await Promise.all(nodes.map((node) => node.stop()));
  webhook.close();
});

const asOperator = (node, options) => loggedIn(browser, node, options, keys["on-call"]);
const failovers = async (node) => (await node.get("/api/v1/events?kind=failover")).items;

async function assertSameHistory(running) {
  await assertEventually(async () => {
    const { items } = await running[0].get("/api/v1/call-records?limit=500");
    const totals = await Promise.all(running.map(async (node) => (await node.get("/api/v1/call-history?period_s=3600")).total));
    for (const total of totals) assert.deepEqual(total, { ...totals[0], calls: items.length });
  });
}

test("the first page names the failing server, its message, its client and the slow tool", async () => {
  const page = await asOperator(nodes[0]);
  await visit(page, "/console");
  const attention = page.getByRole("region", { name: "Needs attention" });
  const expected = [/“database error: too many connections”\. The last 20 calls failed, all from nightly-batch/, /reports\/quarterly_report takes/];
  for (const viewport of [DESKTOP, PHONE]) {
    await page.setViewportSize(viewport);
    for (const warning of [...expected.map((text) => attention.getByText(text)), page.getByRole("link", { name: /^\d+ warnings/ })]) {
      const { x, y, width, height } = await warning.boundingBox();
      assert.ok(x + width <= viewport.width && y + height <= viewport.height, `${warning} is outside of ${viewport.width} px`);
    }
  }
  await assertAccessibleOnAllScreens(page, "busy-overview");
  for (const node of nodes) {
    const status = JSON.stringify((await node.cli("status")).cluster_warnings);
    for (const warning of expected) assert.match(status, warning);
  }

  await attention.getByRole("listitem").filter({ hasText: expected[0] }).getByRole("link", { name: "billing: only errors from list_invoices" }).click();
  await page.getByRole("link", { name: "All calls" }).click();
  await page.getByRole("heading", { name: "Calls, newest first" }).waitFor();
  const rows = page.getByRole("table", { name: "Calls" }).getByRole("row");
  await assertEventually(async () => assert.equal(await rows.filter({ hasText: "too many connections" }).count(), 20));
  await assertAccessibleOnAllScreens(page, "busy-calls");
  await rows.getByRole("link", { name: "billing · list_invoices" }).first().click();
  await page.getByRole("heading", { name: "billing · list_invoices · nightly-batch" }).waitFor();
  await visit(page, "/registry/servers/billing");
  await attention.getByText(expected[0]).waitFor();
  await assertAccessibleOnAllScreens(page, "busy-server");
  await page.getByRole("link", { name: "Actor", exact: true }).click();
  await page.getByText(/^Failed calls\s*20$/).waitFor();

  await visit(page, "/console");
  await attention.getByRole("button", { name: "Mark as expected" }).click();
  await attention.getByText(expected[1]).waitFor({ state: "detached" });
  assertNoComplaints(page, "the overview");
});

test("the actor pages begin with the failing server, which is not green", async () => {
  const page = await asOperator(nodes[0]);
  await crashTwice(nodes[0], "billing");
  const assertFailing = async (place) => {
    assert.match(await place.getByText("failing", { exact: true }).getAttribute("class"), /text-bad/);
    assert.equal(await place.locator(".text-ok").count(), 0);
    assert.equal(await place.getByRole("link", { name: "Open server billing" }).getAttribute("href"), "#/registry/servers/billing");
  };
  await visit(page, "/console/actors?view=table");
  const first = page.getByRole("table", { name: "Actors" }).getByRole("row").nth(1);
  await assertFailing(first);
  await assertAccessibleOnAllScreens(page, "busy-actors");
  await first.getByRole("link", { name: /upstreams\/billing/ }).click();
  await page.getByRole("region", { name: "State" }).waitFor();
  await assertFailing(page.locator("header").filter({ hasText: "upstreams" }));

  const { items } = await nodes[0].get("/api/v1/actors");
  assert.deepEqual([items[0].server, items[0].server_trouble], ["billing", "failing"]);
  await visit(page, `/console/actors?view=tree&node=${items[0].node}`);
  await assertFailing(page.getByRole("group", { name: "Tree" }).locator("li li").first());
  await assertAccessibleOnAllScreens(page, "busy-tree");
  assertNoComplaints(page, "the actor of a failing server");
  await nodes[0].cli("server", "restart", "billing");
});

test("no node keeps an argument or a secret that an error message quotes", async () => {
  for (const node of nodes) assert.match(await (await node.mcp(keys.dashboard))("wiki__log_in", { person: "Zanzibar" }), /Zanzibar/);
  const { items } = await nodes[0].get("/api/v1/call-history/calls?tool=log_in");
  assert.deepEqual(items.map(({ error }) => error), Array(3).fill("cannot log in [argument] with [secret]"));
});

test("all nodes have the same figures, and know the last use of each key", async () => {
  await assertSameHistory(nodes);
  await assertEventually(async () => {
    const uses = await Promise.all(nodes.map(async (node) => (await node.get("/api/v1/keys?search=nightly")).items[0].last_used_at));
    assert.ok(uses[0] && new Set(uses).size === 1, `${uses}`);
  });
});

test("a killed node is reported with the numbers of the call records, and its page goes on at another node", async (t) => {
  const overview = await nodes[0].get("/api/v1/overview");
  const { id, name } = overview.nodes.find(({ id }) => id === overview.servers.find(({ name }) => name === "crm").node);
  const moving = overview.servers.filter(({ node }) => node === id).map(({ name }) => name);
  const [victim, others] = [nodes.find((node) => node.name === name), nodes.filter((node) => node.name !== name)];
  const [page, lostPage] = [await asOperator(others[0]), await asOperator(victim)];
  await visit(page, "/console");
  await visit(lostPage, "/console/calls?server=crm");

  // Two calls in a session that survives, and one that a surviving node forwards to a session on the killed node.
  // The folder is in memory, because a server that writes to a disk during a call is bound to its node.
  const folder = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : victim.folder, "troupe-calls-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const [call, forwarded] = [await others[0].mcp(keys.dashboard), await victim.mcp(keys.dashboard)];
  const answers = [call("crm__wait_and_read", { folder, name: "1" }), call("crm__wait_and_write", { folder, name: "2" }), forwarded("crm__wait_and_write", { folder, name: "3" }, others[1]).catch(String)];
  await eventually("the calls at the server", WITHIN_MS, () => readdirSync(folder).length === 3);
  await assertEventually(async () => assert.equal(await lostPage.getByRole("button", { name: /^Cancel crm · wait/ }).count(), 3));
  const grey = lostPage.locator("main.grayscale").waitFor();
  await victim.kill();
  const killedAt = Date.now();
  writeFileSync(join(folder, "release"), "");
  await page.getByText(`${name} failed.`).waitFor();
  console.log(`MEASURED from the kill to the event on the page: ${Date.now() - killedAt} ms (limit 3000 ms)`);
  await grey;
  await screenshot(lostPage, "node-gone");
  assert.deepEqual((await Promise.all(answers)).map((answer) => answer.includes('"done"')), [true, false, false]);

  const event = await eventually("the report", WITHIN_MS, async () => (await failovers(others[1])).find(({ subject, failover }) => subject === name && failover.is_complete));
  const interrupted = (await others[0].get("/api/v1/call-records")).items.filter(({ interrupted_by }) => interrupted_by === id);
  const [repeated, lost] = ["answered", "lost"].map((wanted) => interrupted.filter(({ outcome }) => outcome === wanted));
  assert.deepEqual([event.failover.servers, event.failover.calls_repeated, event.failover.calls_lost], [moving, repeated.length, lost.length]);
  assert.match(event.text, new RegExp(`^${name} failed. ${moving.length} servers? moved to [a-z ]+ in [\\d.]+ s. 1 call repeated, 2 calls lost. Calls that ${name} received in its last second may be missing.$`));
  await page.getByText(event.text).waitFor();
  await page.getByRole("region", { name: new RegExp(`^Node (?!${name})`) }).getByRole("link", { name: "crm" }).waitFor();
  await screenshot(page, "failover");
  await assertAccessible(page, "a failover");
  await visit(page, `/console/traces/${repeated[0].correlation_id}`);
  // The killed node may have further calls of this trace, so the trace lists its call instead of opening it.
  await page.locator("main header").getByText("answered").waitFor();
  await page.getByText(`The call lost its connection to ${name}, and was repeated`).waitFor();
  await page.getByRole("list", { name: "Calls" }).getByRole("link", { name: /^crm · wait_and_read/ }).click();
  await page.waitForURL(new RegExp(`/console/calls/${repeated[0].id}$`));
  await page.locator("main header").getByText("answered").waitFor();
  await page.getByRole("region", { name: "Call", exact: true }).getByText(`The call lost its connection to ${name}, and was repeated`).waitFor();
  await assertAccessibleOnAllScreens(page, "repeated-call");
  await lostPage.waitForURL((url) => others.some(({ base }) => url.href === `${base}/#/console/calls?server=crm`));
  await lostPage.getByText("and was repeated").waitFor();

  await assert.rejects(others[0].cli("node", "drill", others[1].name, "--confirm", others[1].name), ({ stdout, stderr }) => /no majority/.test(stdout + stderr));
  await assertSameHistory(others);
  await victim.spawn();
  await assertSameHistory(nodes);
  assert.deepEqual((await victim.cli("event", "list", "--kind", "failover", "--subject", name)).items[0], event);
});

test("a drill ends the leader and reports the failover", async () => {
  const { members } = await eventually("all nodes up", WITHIN_MS, async () => {
    const all = await Promise.all(nodes.map((node) => node.get("/api/v1/cluster")));
    return all.every(({ warnings, log }) => warnings.length === 0 && log.voters === 3) && all[0];
  });
  const leader = nodes.find(({ name }) => members.some((member) => member.name === name && member.is_leader));
  const other = nodes.find((node) => node !== leader);
  await assert.rejects(other.send("POST", `/api/v1/cluster/members/${leader.name}/drill`, {}), /requires a confirmation/);
  const page = await asOperator(other);
  await visit(page, "/console/nodes");
  await page.getByRole("button", { name: `Actions for ${leader.name}` }).click();
  await page.getByRole("button", { name: "Drill" }).click();
  await page.getByRole("dialog").getByRole("textbox").fill(leader.name);
  await page.keyboard.press("Enter");
  await page.getByText(new RegExp(`^${leader.name} was ended in a drill.* No interrupted call is known. Calls .* may be missing.$`)).waitFor();
  assert.equal(leader.process.signalCode, "SIGKILL");
  await assertAccessibleOnAllScreens(page, "drill");
  await leader.spawn();
});

test("the webhook gets each event signed, and a failover once with its final numbers", async () => {
  const { items } = await nodes[0].get("/api/v1/events?limit=500");
  const requestsOf = ({ id }) => delivered.filter((request) => request["webhook-id"] === id);
  await eventually("all events delivered", WITHIN_MS, () => items.every((event) => requestsOf(event).length > 0));
  const [drill] = await failovers(nodes[0]);
  assert.deepEqual(requestsOf(drill).map(({ body }) => JSON.parse(body).data), [drill]);
  for (const request of delivered) {
    const signed = `${request["webhook-id"]}.${request["webhook-timestamp"]}.${request.body}`;
    assert.equal(request["webhook-signature"], `v1,${createHmac("sha256", PASSWORD).update(signed).digest("base64")}`);
  }
  const texts = items.map(({ text }) => text);
  for (const once of ["gamma joined the cluster.", "admin added the server billing.", "Calls to billing/list_invoices began to fail, mostly those of nightly-batch."]) {
    assert.equal(texts.filter((text) => text === once).length, 1, texts.join("\n"));
  }
});

test("a crash is reported also if the node is back at once, and a clean restart is no failover", async () => {
  const node = await TroupeNode.start("--name", "solo");
  try {
    const texts = async () => (await node.get("/api/v1/events?subject=solo")).items.map(({ text }) => text).join("\n");
    await assertEventually(async () => assert.match(await texts(), /solo joined/));
    node.process.kill("SIGTERM");
    await once(node.process, "exit");
    await node.spawn();
    await assertEventually(async () => assert.match(await texts(), /solo started again/));
    assert.deepEqual(await failovers(node), []);
    await node.addServer("crm", servers.troubled);
    await node.kill();
    await node.spawn();
    await assertEventually(async () => assert.match(await texts(), /solo failed. It is back, and keeps its 1 server/));
  } finally {
    await node.stop();
  }
});
