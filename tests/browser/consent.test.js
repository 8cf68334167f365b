// Real clients connect with nothing but the URL, and people consent in the browser. Each request goes to the next of three nodes.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { Balancer } from "./support/balancer.js";
import { act, assertAccessibleOnAllScreens, launch, open, visit } from "./support/browser.js";
import { mcpRemote, python, typescript } from "./support/clients.js";
import { BINARY, CACHE, TroupeNode, assertEventually, eventually, freePort, servers } from "./support/node.js";

/** The example of RFC 7636, appendix B. */
const CHALLENGE = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";

/** The clients' site. `arrivals` has the queries with which browsers came back; /frame?URL shows a page in a frame. */
const arrivals = [];
const site = createServer((request, response) => {
  const { pathname, search, searchParams } = new URL(request.url, redirectUri);
  if (pathname === "/back") arrivals.push(searchParams);
  response.setHeader("content-type", "text/html");
  response.end(pathname === "/frame" ? `<iframe src="${search.slice(1)}"></iframe>` : "Done");
});
let redirectUri;
let browser;
/** A cluster without an identity provider, with the user ada. */
let team;

/** Fills in a balancer with three nodes and one server. */
async function startNodes(balancer, settings) {
  await TroupeNode.startCluster(balancer.nodes, { TROUPE_EDGE_PUBLIC_URL: balancer.base, ...settings });
  await balancer.nodes[0].addServer("crm", servers.troubled);
}

before(async () => {
  await once(site.listen(0, "127.0.0.1"), "listening");
  redirectUri = `http://127.0.0.1:${site.address().port}/back`;
  team = await Balancer.start();
  await startNodes(team);
  await team.nodes[0].cli("user", "add", "ada");
  browser = await launch();
});
after(async () => {
  await browser?.close();
  site.close().closeAllConnections();
  await team?.stop();
});

async function invitedPage() {
  const page = await open(browser);
  await page.goto((await team.nodes[0].cli("user", "invite", "ada")).url);
  await page.getByRole("navigation", { name: "Main" }).waitFor();
  return page;
}

/** Clicks a button of the consent page; returns the address at which the browser arrives. */
async function decide(page, button) {
  await page.getByRole("button", { name: button, exact: true }).click();
  await page.waitForURL((url) => url.searchParams.has("iss"));
  return page.url();
}

async function assertCalls(client, tool) {
  assert.ok(client.tools.includes(tool), client.tools.join());
  const result = await client.call(tool);
  assert.equal(result.content?.[0].text, "done", JSON.stringify(result));
}

/** Registers a client; returns the address of its authorization request. */
async function authorizationUrl(name) {
  const body = JSON.stringify({ client_name: name, redirect_uris: [redirectUri], token_endpoint_auth_method: "none" });
  const registered = await fetch(`${team.base}/oauth/register`, { method: "POST", headers: { "content-type": "application/json" }, body });
  assert.equal(registered.status, 201);
  const { client_id } = await registered.json();
  const query = { client_id, redirect_uri: redirectUri, response_type: "code", code_challenge: CHALLENGE, code_challenge_method: "S256", state: "kept" };
  return `${team.base}/oauth/authorize?${new URLSearchParams({ ...query, resource: `${team.base}/mcp` })}`;
}

const grantsAt = async (node) => (await node.get("/api/v1/keys")).items.filter((key) => key.grant);

test("the consent page shows a name as text, issues no code without a click, and returns a denial", async () => {
  const name = "<img src=x onerror=alert(1)><b>Notes</b>";
  const page = await invitedPage();
  await page.goto(await authorizationUrl(name));
  await page.getByRole("button", { name: "Allow" }).click({ trial: true });
  assert.ok((await page.getByRole("heading", { level: 1 }).innerText()).includes(name));
  assert.equal(await page.locator("img[src=x], b:text('Notes')").count(), 0);
  await page.getByText(`${team.base}/mcp`, { exact: true }).waitFor();
  await assertAccessibleOnAllScreens(page, "consent");
  assert.deepEqual(arrivals, []);

  const { searchParams } = new URL(await decide(page, "Deny"));
  assert.deepEqual(["error", "code", "state", "iss"].map((key) => searchParams.get(key)), ["access_denied", null, "kept", team.base]);
  for (const node of team.nodes) assert.deepEqual(await grantsAt(node), []);
});

test("the consent page says what a client reaches, and limits it", async () => {
  const page = await invitedPage();
  await page.goto(await authorizationUrl("Notes"));
  await page.getByText("crm, troupe, and those that you get later").waitFor();
  await page.getByText("Yours and those shared with you").waitFor();
  await page.getByRole("button", { name: "Allow" }).click({ trial: true });
  await page.getByLabel("Choose servers").check();
  assert.ok(await page.getByRole("button", { name: "Allow" }).isDisabled());
  await page.getByLabel("crm").check();
  await page.getByLabel("Read only").check();
  assert.equal(await page.getByText("Yours and those shared with you").count(), 0);
  await assertAccessibleOnAllScreens(page, "consent-choice");
  await decide(page, "Allow");

  await assertEventually(async () => assert.equal((await grantsAt(team.nodes[0])).length, 1));
  const [grant] = await grantsAt(team.nodes[0]);
  assert.deepEqual(grant.scope, { servers: ["crm"], read_only: true });
  await team.nodes[0].cli("key", "revoke", grant.id);
});

test("the consent page shows nothing in a frame of another origin", async () => {
  const page = await invitedPage();
  const url = await authorizationUrl("Notes");
  const refusal = page.waitForEvent("console", (message) => /frame-ancestors|X-Frame-Options/i.test(message.text()));
  await page.goto(new URL(`/frame?${url}`, redirectUri).href);
  await refusal;
  const [frame] = page.mainFrame().childFrames();
  assert.ok(!frame.url().startsWith(team.base), frame.url());
  assert.equal(await frame.getByRole("button", { name: "Allow" }).count(), 0);
});

test("an invited person connects three clients while a node fails, and disconnects one", async (context) => {
  const page = await invitedPage();
  const allow = async (address) => {
    await page.goto(address);
    return decide(page, "Allow");
  };
  const remote = await mcpRemote(context, `${team.base}/mcp`, redirectUri, allow);
  await assertCalls(remote, "crm__look_up");
  await remote.stop();
  const kept = await python(context, `${team.base}/mcp/servers/crm`, redirectUri, allow);
  await assertCalls(kept, "look_up");

  // The node that issued the code is killed before the client exchanges it. That node may also run the server: its own address
  // waits for the failover, whereas /mcp lists the other servers meanwhile.
  const ended = await typescript(context, `${team.base}/mcp/servers/crm`, redirectUri, async (address) => {
    const arrived = await allow(address);
    await team.latest.get("/api/v1/consent").kill();
    return arrived;
  });
  await assertCalls(ended, "look_up");

  await page.goto(team.base);
  await visit(page, "/keys");
  const rows = page.getByRole("row").filter({ hasText: "Connected client" });
  await assertEventually(async () => assert.equal(await rows.count(), 3));
  const row = rows.filter({ hasText: "TypeScript SDK" });
  await act(row, "", "Revoke");
  await page.getByRole("dialog").getByRole("button", { name: /^Revoke/ }).click();
  await row.waitFor({ state: "detached" });
  for (const node of team.living()) await assertEventually(async () => assert.equal((await grantsAt(node)).length, 2));
  assert.match((await ended.call("look_up")).error, /must sign in again/);
  await assertCalls(kept, "look_up");
});

async function signInAsGrace(page) {
  await page.getByRole("link", { name: "Sign in at 127.0.0.1" }).click();
  await page.getByPlaceholder("Enter any login").fill("grace");
  await page.getByPlaceholder("and password").fill("any");
  await page.getByRole("button", { name: "Sign-in" }).click();
  await page.getByRole("button", { name: "Continue" }).click();
}

test("a person signs in at the identity provider and connects three clients to Troupe", async (context) => {
  const company = await Balancer.start();
  context.after(() => company.stop());
  const port = await freePort();
  const script = new URL("../servers/authorization.mjs", import.meta.url).pathname;
  const argv = [script, `${CACHE}/npm`, port, `${company.base}/api/v1/login/account/callback`];
  const provider = spawn(process.execPath, argv, { stdio: ["ignore", "pipe", "ignore"] });
  context.after(() => provider.kill());
  await once(provider.stdout, "data");
  await startNodes(company, {
    TROUPE_OAUTH_ISSUER: `http://127.0.0.1:${port}`,
    TROUPE_OAUTH_OWN_SERVER: "on",
    TROUPE_OAUTH_SCOPES: "mcp",
    TROUPE_OAUTH_CLIENT_ID: "troupe",
    TROUPE_OAUTH_USERS: "grace",
  });

  for (const connect of [typescript, python, mcpRemote]) {
    const page = await open(browser);
    const client = await connect(context, `${company.base}/mcp`, redirectUri, async (address) => {
      assert.ok(address.startsWith(`${company.base}/oauth/authorize?`), address);
      await page.goto(address);
      await signInAsGrace(page);
      return decide(page, "Allow");
    });
    await assertCalls(client, "crm__look_up");
    await client.stop();
  }
  const owners = (await grantsAt(company.nodes[0])).map((key) => key.user);
  assert.deepEqual(owners, ["grace", "grace", "grace"]);

  // She connects a further client with the commands of the page, and never sees a key.
  const home = mkdtempSync(join(company.nodes[0].folder, "home-"));
  const env = { HOME: home, PATH: `${dirname(BINARY)}:${process.env.PATH}` };
  const login = spawn("script", ["-qec", `troupe login ${company.base}`, "/dev/null"], { env });
  context.after(() => login.kill());
  const ended = once(login, "exit");
  let printed = "";
  login.stdout.on("data", (text) => (printed += text));
  const page = await open(browser);
  await page.goto(await eventually("the link", 60_000, () => printed.match(/(http\S+state=\w+)\s/)?.[1]));
  await signInAsGrace(page);
  await page.getByRole("heading", { name: "Log in from a terminal?" }).waitFor();
  await assertAccessibleOnAllScreens(page, "command-login");
  await page.getByRole("button", { name: "Allow" }).click();
  await page.getByText("You can close this tab").waitFor();
  assert.deepEqual(await ended, [0, null], printed);
  const authorization = `Bearer ${new URL(page.url()).searchParams.get("key")}`;
  assert.equal((await fetch(`${company.base}/api/v1/me`, { headers: { authorization } })).status, 401, "the key in the history has ended");
  await page.goto(company.base);
  await page.getByRole("banner").getByRole("link", { name: "Connect a client" }).click();
  await page.getByRole("region", { name: "Sign-in" }).getByText("share their state").waitFor();
  await page.getByRole("region", { name: "Separate windows" }).getByText("troupe client add claude-code").waitFor();
  await assertAccessibleOnAllScreens(page, "connect-with-sign-in");
  // The balancer runs in this process, so nothing may block.
  await promisify(execFile)(BINARY, ["client", "add", "claude-code"], { env, timeout: 60_000 });
  const { command, args } = JSON.parse(readFileSync(join(home, ".claude.json"), "utf8")).mcpServers.troupe;
  const bridge = spawn(command, args, { env });
  context.after(() => bridge.kill());
  const params = { protocolVersion: "2025-11-25", capabilities: {}, clientInfo: { name: "test", version: "1" } };
  bridge.stdin.write(`${JSON.stringify({ jsonrpc: "2.0", id: 1, method: "initialize", params })}\n`);
  assert.match(String(await once(bridge.stdout, "data")), /serverInfo/);
  const { items } = await company.nodes[0].get("/api/v1/keys");
  assert.equal(items.find(({ name }) => name === "claude-code").user, "grace");
});
