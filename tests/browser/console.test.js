// Console: the running node from inside, live; an actor is suspended, restarted and killed, and the node lives on.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assertAccessible, assertNoComplaints, launch, loggedIn, screenshot } from "./support/browser.js";
import { TroupeNode, eventually, servers } from "./support/node.js";

const ACTOR = "node/registry";

let node;
let browser;

before(async () => {
  node = await TroupeNode.startWith(() => ({ TROUPE_CALL_RECORDS_ARGUMENTS: "full" }));
  browser = await launch();
  await node.addServer("time", servers.time);
});
after(async () => {
  await browser?.close();
  await node?.stop();
});

async function report() {
  const { items } = await node.get("/api/v1/actors");
  return items.find(({ path }) => path === ACTOR);
}

async function openActor(page) {
  await page.goto(`${node.base}/#/console/actors/${(await report()).id}`);
  await page.getByRole("region", { name: "State" }).waitFor();
}

/** Presses one of the ending buttons and types what the dialog asks for. */
async function confirmed(page, action) {
  await page.getByRole("button", { name: action, exact: true }).click();
  const dialog = page.getByRole("dialog", { name: new RegExp(`^${action}`) });
  const confirm = dialog.getByRole("button", { name: action, exact: true });
  assert.ok(await confirm.isDisabled(), "not before it is confirmed by typing");
  await screenshot(page, `console-${action.toLowerCase()}-confirm`);
  await dialog.getByRole("textbox").fill(await dialog.locator("label code").innerText());
  await confirm.click();
  await dialog.waitFor({ state: "detached" });
}

test("the supervision tree shows every family, and leads to an actor", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/console/supervision`);
  const tree = page.getByRole("group", { name: "Tree" });
  await tree.getByRole("link", { name: "time", exact: true }).waitFor();
  const names = await tree.getByRole("link").allInnerTexts();
  assert.deepEqual(names.filter((name) => !name.startsWith(".") && !name.includes("@")).slice(0, 5), ["upstreams", "time", "conversations", "sessions", "parking"]);
  const { items } = await node.get("/api/v1/actors");
  assert.ok(items.length > 10, `only ${items.length} actors`);
  await screenshot(page, "console-supervision");
  await tree.getByRole("link", { name: "time", exact: true }).click();
  await page.waitForURL(/\/console\/actors\/node%2Fupstreams%2Ftime/);
  await page.getByRole("region", { name: "Latest messages" }).waitFor();
  await screenshot(page, "console-actor");
  assertNoComplaints(page, "tree and actor");
});

test("the table of actors is searched", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/console/actors?view=table`);
  const table = page.getByRole("table", { name: "Actors" });
  await table.getByRole("row").filter({ hasText: "registry" }).first().waitFor();
  await page.getByRole("searchbox").fill("upstream");
  await table.getByRole("row").filter({ hasText: "registry" }).first().waitFor({ state: "detached" });
  await table.getByRole("row").filter({ hasText: "upstream" }).first().waitFor();
  await table.getByRole("button", { name: "Actor", exact: true }).click();
  const paths = await table.getByRole("link", { name: /^node/ }).allInnerTexts();
  assert.deepEqual(paths, paths.toSorted(new Intl.Collator("en").compare));
  assertNoComplaints(page, "the table of actors");
});

test("a suspended actor lets in one message at a time", async () => {
  const page = await loggedIn(browser, node);
  await openActor(page);
  await page.getByRole("button", { name: "Suspend" }).click();
  await page.getByRole("dialog").getByText("Messages to this actor wait").waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Suspend" }).click();
  await page.getByRole("button", { name: "Resume" }).waitFor();
  await eventually("the registry suspended", 60_000, async () => (await report()).status === "suspended");
  const { handled } = await report();
  const added = ["one", "two"].map((name) => node.send("POST", "/api/v1/servers", { name, command: "true", enabled: false }));
  const waiting = page.getByRole("region", { name: "Waiting messages" });
  await waiting.getByRole("listitem").nth(1).waitFor();
  await waiting.getByRole("button", { name: "Let one in" }).click();
  await eventually("one message handled", 60_000, async () => (await report()).handled > handled);
  await page.getByText(/changes? highlighted/).waitFor();
  await screenshot(page, "console-step");
  assert.deepEqual([(await report()).handled, (await report()).status], [handled + 1, "suspended"]);
  await page.getByRole("button", { name: "Resume" }).click();
  await eventually("the registry resumed", 60_000, async () => (await report()).status !== "suspended");
  await page.getByRole("button", { name: "Suspend" }).waitFor();
  await Promise.allSettled(added); // on a slow machine, they have timed out
  assertNoComplaints(page, "suspend and resume");
});

test("the actor of a server says that its suspension stops no calls, and it stops none", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/console/actors/node%2Fupstreams%2Ftime`);
  await page.getByRole("button", { name: "Suspend" }).click();
  const words = /Calls pass no mailbox, so they continue.*To stop calls, disable the server/;
  const dialog = page.getByRole("dialog", { name: "Suspend time" });
  await dialog.getByText(words).waitFor();
  assert.equal(await dialog.getByRole("link", { name: "Open time" }).getAttribute("href"), "#/registry/servers/time");
  await assertAccessible(page, "the question before a suspension");
  await screenshot(page, "console-suspend-confirm");
  await dialog.getByRole("button", { name: "Suspend" }).click();
  await page.getByRole("region", { name: "Waiting messages" }).getByText(words).waitFor();
  const answer = await node.send("POST", "/api/v1/servers/time/tools/get_current_time/call", { arguments: { timezone: "Asia/Tokyo" } });
  assert.match(JSON.stringify(answer), /Tokyo/);
  await page.getByRole("button", { name: "Resume", exact: true }).click();
  await page.getByRole("button", { name: "Suspend" }).waitFor();
  assertNoComplaints(page, "a suspended server");
});

test("an actor is restarted and killed after typing its name, and comes back with its state", async () => {
  const page = await loggedIn(browser, node);
  const restartsBefore = (await report()).restarts;
  for (const [round, action] of ["Restart", "Kill"].entries()) {
    await openActor(page);
    await confirmed(page, action);
    await eventually(`${action} done`, 60_000, async () => {
      const now = await report();
      return now?.restarts === restartsBefore + round + 1 && ["idle", "busy"].includes(now.status);
    });
  }
  await page.reload();
  await page.getByRole("region", { name: "Lifecycle" }).waitFor();
  await screenshot(page, "console-actor-restarted");
  await assertAccessible(page, "an actor that was restarted");
  assert.equal((await node.get("/api/v1/servers/time")).status, "online", "the registry kept what it knew");
  const audit = JSON.stringify(await node.get("/api/v1/audit"));
  assert.match(audit, /kill/, "it is in the audit log");
});

test("a trace is read as a waterfall", async () => {
  const answer = await node.cli("ask", "what time is it in Tokyo?");
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/console/traces/${answer.correlation_id}`);
  await page.waitForURL(/\/console\/calls\//); // the trace has one call
  const waterfall = page.getByRole("region", { name: "Waterfall" });
  await waterfall.waitFor();
  const steps = waterfall.getByRole("button", { pressed: false });
  await steps.nth(2).waitFor();
  await steps.nth(1).click();
  await page.getByRole("region", { name: "Step" }).waitFor();
  await screenshot(page, "console-trace-step");
  await assertAccessible(page, "a trace with a chosen step");
  assertNoComplaints(page, "a trace");
});

test("success rates of tools are shown and reset", async () => {
  await node.cli("ask", "what time is it in Oslo?");
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/console/outcomes`);
  const row = page.getByRole("row", { name: /get_current_time/ });
  await row.waitFor();
  await screenshot(page, "console-outcomes");
  await assertAccessible(page, "outcomes");
  await row.getByRole("button", { name: /^Reset/ }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Reset" }).click();
  await page.getByText("No success rates yet").waitFor();
  assertNoComplaints(page, "outcomes");
});

test("calls are grouped, filtered and limited to a period by dragging", async () => {
  for (const timezone of ["Asia/Tokyo", "Nowhere/Land"]) {
    const answer = await fetch(`${node.base}/api/v1/servers/time/tools/get_current_time/call`, {
      method: "POST",
      headers: { authorization: `Bearer ${node.key}`, "content-type": "application/json" },
      body: JSON.stringify({ arguments: { timezone } }),
    });
    assert.ok(answer.ok, await answer.text());
  }
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/console/traffic`);
  await page.getByRole("table", { name: "Calls by server" }).getByRole("link", { name: "time", exact: true }).waitFor();
  await page.getByLabel("Period").selectOption("1h");
  await page.getByRole("link", { name: "Errors" }).click();
  await page.getByRole("table", { name: "Calls by error" }).getByRole("link", { name: /Invalid timezone.*\[argument\]/ }).click();
  await page.waitForURL(/\/console\/calls\?server=time&outcome=tool_error&period=1h$/);
  const calls = page.getByRole("table", { name: "Calls", exact: true });
  await calls.getByRole("link", { name: "time · get_current_time" }).waitFor();
  assert.equal(await calls.getByRole("row").count(), 2, "the header and the failed call");
  const { x, y } = await page.locator(".u-over").first().boundingBox();
  await page.mouse.move(x + 20, y + 20);
  await page.mouse.down();
  await page.mouse.move(x + 90, y + 20, { steps: 3 });
  await page.mouse.up();
  await page.waitForURL(/period=\d+&until=/);
  // The chart begins with the first call, so the chosen part may include the failed one.
  const chosen = new URLSearchParams(page.url().split("?")[1]);
  const [{ at }] = (await node.get("/api/v1/call-records?server=time&outcome=tool_error")).items;
  const agoMs = Date.parse(chosen.get("until")) - Date.parse(at);
  assert.ok(Number(chosen.get("period")) < 3_600, page.url());
  await (agoMs > 0 && agoMs <= chosen.get("period") * 1000 ? calls : page.getByText("No calls in this period")).waitFor();
  assertNoComplaints(page, "calls");
});

test("a call is made again from its page, but never with a masked value", async () => {
  const calls = async () => (await node.get("/api/v1/call-records?tool=convert_time")).items;
  const sent = { source_timezone: "Europe/Oslo", time: "12:00", target_timezone: "Asia/Tokyo", password: "hunter2" };
  await node.send("POST", "/api/v1/servers/time/tools/convert_time/call", { arguments: sent });
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/console/calls/${(await calls())[0].id}`);
  await page.getByText("The server answered the call.").waitFor();
  await page.getByRole("region", { name: "Waterfall" }).waitFor();
  await screenshot(page, "console-call");
  await assertAccessible(page, "a call");

  await page.getByRole("link", { name: "Call again" }).click();
  await page.getByText("with your own rights").waitFor();
  assert.match(page.url(), /\/servers\/time\/tools\?use=convert_time$/);
  const json = page.getByLabel("Arguments as JSON");
  assert.deepEqual(JSON.parse(await json.inputValue()), { ...sent, password: "[masked]" });
  await page.getByRole("button", { name: "Call tool" }).click();
  await page.getByText("Replace or remove each [masked] value").waitFor();
  await assertAccessible(page, "a call to repeat");
  assert.equal((await calls()).length, 1);
  await json.fill(JSON.stringify(sent));
  await page.getByRole("button", { name: "Call tool" }).click();
  await page.getByRole("heading", { name: "Result" }).waitFor();
  assert.equal((await calls()).length, 2);
  assertNoComplaints(page, "calling again");
});

test("a feature is offered until every node has installed it", async () => {
  const page = await loggedIn(browser, node);
  const member = (name, state, more) => ({ id: name, name, status: { state, missing: [], size_bytes: 0, received_bytes: 0, ...more } });
  const lacking = { missing: ["minilm-l6-v2"], size_bytes: 90_000_000 };
  const installations = [
    [member("alpha", "ready"), member("beta", "failed", { ...lacking, detail: "set models.mirror_url" })],
    [member("alpha", "ready"), member("beta", "ready")],
  ];
  await page.route(/\/api\/v1\/cluster\/models/, (route) => {
    if (route.request().method() === "GET") return route.fulfill({ json: { nodes: [member("alpha", "missing", lacking), member("beta", "missing", lacking)] } });
    return route.fulfill({ body: installations.shift().map((line) => `${JSON.stringify(line)}\n`).join("") });
  });
  await page.goto(`${node.base}/#/console/nodes/${(await node.get("/api/v1/me")).node_name}`);
  const feature = page.getByRole("region", { name: "Optional features" }).getByRole("listitem").filter({ hasText: "Semantic search" });
  await feature.getByRole("button", { name: /^Install .* on 2 nodes/ }).click();
  await feature.getByRole("alert").getByText("beta: set models.mirror_url").waitFor();
  await feature.getByRole("button", { name: /^Install .* on beta/ }).click();
  await feature.getByText("Installed", { exact: true }).waitFor();
  assertNoComplaints(page, "installing a feature");
});

test("a user sees no console", async () => {
  const { key } = await node.cli("key", "add", "una", "--role", "user");
  const page = await loggedIn(browser, node, {}, key);
  assert.equal(await page.getByRole("link", { name: "Console" }).count(), 0);
  await page.goto(`${node.base}/#/console`);
  await page.getByText("needs the operator role").waitFor();
});
