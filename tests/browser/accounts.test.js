// Servers at which each person uses an own account: people connect theirs in the browser, administrators those of programs.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { PHONE, assertAccessible, assertAccessibleInBothThemes, assertNoComplaints, launch, loggedIn, open, screenshot } from "./support/browser.js";
import { TroupeNode, eventually, freePort } from "./support/node.js";
import { IssueTracker } from "./support/tracker.js";

const TOKEN_HEADER = "Authorization: Bearer ${secret:mine/token}";

let tracker;
let node;
let browser;

before(async () => {
  tracker = await IssueTracker.start();
  node = await TroupeNode.start();
  await node.cli("server", "add", "tracker", "--url", tracker.url, "--accounts", "personal");
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await node?.stop();
  tracker?.stop();
});

const rowOf = (page, server) => page.getByRole("listitem").filter({ has: page.getByRole("button", { name: new RegExp(`: ${server}$`) }) });

/** Agrees on the page of the service. */
async function allow(page, person) {
  await page.getByLabel("Name").fill(person);
  await page.getByRole("button", { name: "Allow" }).click();
}

test("an account is connected by a login at the service", async () => {
  const page = await loggedIn(browser, node);
  await page.getByRole("button", { name: /account and appearance/ }).click();
  await page.getByRole("link", { name: "My accounts" }).click();
  await rowOf(page, "tracker").getByText("not connected", { exact: true }).waitFor();
  await assertAccessibleInBothThemes(page, "an account that is not connected");

  await page.getByRole("button", { name: "Connect: tracker" }).click();
  await allow(page, "grace");
  await page.getByText("tracker account connected.").waitFor();
  await rowOf(page, "tracker").getByText("connected", { exact: true }).waitFor();
  await assertAccessibleInBothThemes(page, "a connected account");
  await screenshot(page, "accounts-connected");
  await page.setViewportSize(PHONE);
  await assertAccessible(page, "accounts on a phone");
  await screenshot(page, "accounts-phone");
  // Pages outside the web UI have no icon.
  page.complaints = page.complaints.filter((complaint) => !complaint.includes("404"));
  assertNoComplaints(page, "connecting an account");

  await page.getByRole("button", { name: "Log in again: tracker" }).click();
  await page.getByLabel("Name").waitFor();
  await page.goto(`${node.base}/#/accounts`);
  await page.getByText("The login to tracker was not completed.").waitFor();
});

test("a question that requires an account leads there and back", async () => {
  await node.cli("user", "add", "ada");
  const { key } = await node.cli("key", "add", "ada-laptop", "--user", "ada");
  // People without an account see the tools of the administrator's login.
  const started = await node.send("POST", "/api/v1/servers/tracker/oauth/start", { origin: node.base });
  const login = await open(browser);
  await login.goto(started.url);
  await allow(login, "service");
  await eventually("the tools of the tracker", 60_000, async () => {
    const tools = await fetch(`${node.base}/api/v1/tools?server=tracker`, { headers: { authorization: `Bearer ${key}` } });
    return (await tools.text()).includes("list_my_issues");
  });
  const page = await loggedIn(browser, node, {}, key);
  await page.getByRole("textbox", { name: "Message" }).fill("list my open issues");
  await page.keyboard.press("Enter");
  const card = page.getByRole("region", { name: "Account" });
  await card.getByText("requires your own account").waitFor();
  await assertAccessibleInBothThemes(page, "a question that requires an account");
  await screenshot(page, "chat-account-required");
  const chat = page.url();

  await card.getByRole("link", { name: "Connect account" }).press("Enter");
  const dialog = page.getByRole("dialog", { name: "Connect tracker account" });
  await dialog.waitFor();
  await assertAccessibleInBothThemes(page, "the dialog before a login");
  await dialog.getByRole("button", { name: "Log in" }).press("Enter");
  await allow(page, "ada");
  await card.getByText("Your account is connected.").waitFor();
  assert.equal(page.url(), chat);
  await card.getByRole("button", { name: "Regenerate answer" }).click();
  await page.getByText(/assigned to ada/).first().waitFor();
});

test("a token is entered, tested and deleted", async () => {
  await node.cli("server", "add", "notes", "--url", tracker.url, "--header", TOKEN_HEADER);
  const page = await loggedIn(browser, node, { viewport: PHONE });
  await page.goto(`${node.base}/#/accounts?connect=notes`);
  const dialog = page.getByRole("dialog", { name: "Connect notes account" });
  await dialog.getByLabel("token").fill("guessed");
  await page.keyboard.press("Enter");
  await dialog.getByText("The server does not accept these values").waitFor();
  await assertAccessibleInBothThemes(page, "a rejected token");
  await screenshot(page, "accounts-token-rejected");

  const token = tracker.createToken("grace");
  await dialog.getByLabel("token").fill(token);
  await dialog.getByRole("button", { name: "Connect", exact: true }).click();
  await page.getByText("notes account connected.").waitFor();
  await dialog.waitFor({ state: "detached" });
  await assertAccessible(page, "accounts with a token");
  assert.ok(!(await page.content()).includes(token), "the page shows the token");

  await page.getByRole("button", { name: "Replace credentials: notes" }).click();
  await dialog.getByLabel("token").fill("mistyped");
  await page.keyboard.press("Enter");
  await dialog.getByText("Your former credentials stay in use.").waitFor();
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await rowOf(page, "notes").getByText("connected", { exact: true }).waitFor();

  await page.getByRole("button", { name: "Disconnect: notes" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Disconnect" }).click();
  await rowOf(page, "notes").getByText("not connected", { exact: true }).waitFor();
  assertNoComplaints(page, "entering a token");
});

test("a token for a server that cannot be asked is marked as untested", async () => {
  await node.send("POST", "/api/v1/servers", { name: "away", url: `http://127.0.0.1:${await freePort()}/mcp`, headers: { Authorization: "Bearer ${secret:mine/token}" } });
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/accounts?connect=away`);
  await page.getByRole("dialog").getByLabel("token").fill("perhaps-right");
  await page.keyboard.press("Enter");
  await rowOf(page, "away").getByText("untested", { exact: true }).waitFor();
  await page.reload();
  await rowOf(page, "away").getByText("untested", { exact: true }).waitFor();
  await node.send("DELETE", "/api/v1/servers/away");
});

test("an administrator connects the account of a program", async () => {
  await node.cli("user", "add", "report-bot", "--program");
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/accounts`);
  await page.getByLabel("Account owner").selectOption("report-bot");
  await page.getByRole("heading", { name: "Accounts of report-bot" }).waitFor();

  await page.getByRole("button", { name: "Connect: tracker" }).click();
  await page.getByRole("dialog").getByLabel("Client ID").waitFor();
  await assertAccessibleInBothThemes(page, "the dialog for an OAuth client");
  await page.keyboard.press("Escape");

  await page.getByRole("button", { name: "Connect: notes" }).click();
  await page.getByRole("dialog").getByLabel("token").fill(tracker.createToken("report-bot"));
  await page.keyboard.press("Enter");
  await page.getByText("notes account connected.").waitFor();
  const { items } = await node.get("/api/v1/accounts?user=report-bot");
  assert.deepEqual(items.filter((account) => account.is_connected).map((account) => account.server), ["notes"]);
  assertNoComplaints(page, "the accounts of a program");
});

test("the form of a server chooses whose account is used", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/registry`);
  await page.getByRole("button", { name: "Add server" }).click();
  const adding = page.getByRole("dialog", { name: "Add server" });
  await adding.getByText("Remote URL").click();
  await adding.getByLabel("URL", { exact: true }).fill(tracker.url);
  await adding.getByLabel("Name", { exact: true }).fill("desk");
  await adding.getByLabel("Each caller's own account").check();
  await assertAccessibleInBothThemes(page, "the choice of accounts");
  await screenshot(page, "server-accounts");
  await adding.getByRole("button", { name: "Add", exact: true }).click();
  await page.getByRole("link", { name: "Connect your account" }).waitFor();
  const accounts = async () => (await node.get("/api/v1/servers/desk")).operation.accounts ?? "shared";
  assert.equal(await accounts(), "personal");

  await page.getByRole("button", { name: "Edit", exact: true }).click();
  const editing = page.getByRole("dialog", { name: "Edit desk" });
  assert.ok(await editing.getByLabel("Each caller's own account").isChecked());
  await editing.getByLabel("One account for all callers").check();
  await editing.getByRole("button", { name: "Save" }).click();
  await editing.waitFor({ state: "detached" });
  assert.equal(await accounts(), "shared");
});

test("the sign-in page offers all authorization servers", async () => {
  const other = await IssueTracker.start();
  const folder = mkdtempSync(join(tmpdir(), "troupe-issuers-"));
  const file = join(folder, "cluster.toml");
  const offering = await TroupeNode.startWith((url) => {
    const issuer = ({ origin }) => `issuer = "${origin}"\nclient_id = "troupe"\n`;
    writeFileSync(file, `[oauth]\nurl = "${url}"\n${issuer(tracker)}\n[[oauth.issuers]]\n${issuer(other)}`);
    return { TROUPE_CONFIG: file };
  });
  try {
    const page = await open(browser, { viewport: PHONE });
    await page.goto(offering.base);
    for (const { origin } of [tracker, other]) {
      const link = page.getByRole("link", { name: `Sign in at ${new URL(origin).host}` });
      assert.equal(new URL(await link.getAttribute("href")).searchParams.get("issuer").replace(/\/$/, ""), origin);
    }
    await assertAccessibleInBothThemes(page, "several authorization servers");
    await screenshot(page, "login-issuers");
  } finally {
    await offering.stop();
    other.stop();
    rmSync(folder, { recursive: true, force: true });
  }
});
