// Chat: a question in words, its answer by a real server, the route it took and its trace.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assertNoComplaints, launch, loggedIn, open, screenshot, visit } from "./support/browser.js";
import { TroupeNode, assertEventually, servers } from "./support/node.js";

let node;
let browser;

before(async () => {
  process.env.TROUPE_CONVERSATION_APPROVAL_RULES = "time/convert_time=ask";
  node = await TroupeNode.start();
  browser = await launch();
  await node.addServer("time", servers.time);
});
after(async () => {
  await browser?.close();
  await node?.stop();
});

const tokyoHour = () => new Intl.DateTimeFormat("en-GB", { timeZone: "Asia/Tokyo", hour: "2-digit", hourCycle: "h23" }).format();

async function ask(page, text) {
  await page.getByRole("textbox", { name: "Message" }).fill(text);
  await page.keyboard.press("Enter");
  const article = page.getByRole("article", { name: "Question and answer" }).last();
  await article.getByRole("button", { name: "Copy answer" }).waitFor();
  return article;
}

test("without a key, only the sign-in page opens, and a wrong key is refused", async () => {
  const page = await open(browser);
  await page.goto(node.base);
  await page.getByLabel("Key").fill("trp_wrong");
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByRole("alert").or(page.getByText(/key/i).nth(1)).first().waitFor();
  assert.equal(await page.getByRole("navigation", { name: "Main" }).count(), 0);
  await screenshot(page, "login-refused");
  await page.getByLabel("Key").fill(node.key);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByRole("navigation", { name: "Main" }).waitFor();
  assert.doesNotMatch(page.url(), /code=/);
  const stored = await page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }, document.cookie]));
  assert.ok(!stored.includes(node.key), "the key is in no storage that scripts can read");
  assert.ok(!stored.includes("troupe_session"), "the session's cookie is not for scripts");
});

test("a login link works once", async () => {
  const { url: link } = await node.cli("key", "login-link");
  const first = await open(browser);
  await first.goto(link);
  await first.getByRole("navigation", { name: "Main" }).waitFor();
  const second = await open(browser);
  await second.goto(link);
  await second.getByText("The login link did not work").waitFor();
});

test("the question about Tokyo is answered by the time server, with route and trace", async () => {
  const page = await loggedIn(browser, node);
  const hourBefore = tokyoHour();
  const article = await ask(page, "what time is it in Tokyo?");
  await article.getByText(new RegExp(`It is (${hourBefore}|${tokyoHour()}):\\d\\d in Tokyo`)).waitFor();

  const calls = article.locator("details").first();
  const line = calls.locator("summary").first();
  assert.match(await line.innerText(), /^time · 1 call · [\d.]+\s(µs|ms|s)$/);
  await line.click();
  await calls.getByText("get_current_time on time").waitFor();
  await calls.getByText("answered").waitFor();
  assert.match(await calls.innerText(), /timezone\s+Asia\/Tokyo/);
  await calls.getByText("Why get_current_time").click();
  await calls.getByText("Tools considered").waitFor();
  await screenshot(page, "chat-tokyo");

  const correlation = (await article.getByRole("link", { name: "View trace" }).last().getAttribute("href")).split("/").at(-1);
  await article.getByRole("link", { name: "View trace" }).last().click();
  await page.getByText(correlation).waitFor();
  await page.getByText(/conversation/).first().waitFor();
  await screenshot(page, "trace-tokyo");
  assertNoComplaints(page, "chat and trace");
});

test("without a suitable tool, the answer says so", async () => {
  const page = await loggedIn(browser, node);
  const article = await ask(page, "please book me a table for two at the trattoria");
  assert.equal(await article.locator("details").filter({ hasText: "Arguments" }).count(), 0, "nothing was called");
  assert.match(await article.innerText(), /did not understand/i);
  assertNoComplaints(page, "nothing fits");
});

test("a question that was not sent stays in the message field", async () => {
  const page = await loggedIn(browser, node);
  await ask(page, "what can you do?");
  await page.route("**/api/v1/conversations/*/messages", (route) => route.abort());
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("what time is it in Tokyo?");
  await page.keyboard.press("Enter");
  await page.getByText(/^Message not sent/).waitFor();
  await assertEventually(async () => assert.equal(await field.inputValue(), "what time is it in Tokyo?"));
});

test("a question that waits for its file stays a draft when the chat is left", async () => {
  const page = await loggedIn(browser, node);
  const held = new Promise((hold) => page.route("**/api/v1/documents?name=*", hold));
  await page.locator("input[type=file]").first().setInputFiles({ name: "notes.txt", mimeType: "text/plain", buffer: Buffer.from("The boat is in Kiel.") });
  await held;
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("Where is the boat?");
  await page.keyboard.press("Enter");
  await page.getByText("Processing the files").waitFor();
  await visit(page, "/documents");
  await page.getByText(/^Message not sent: you left the conversation/).waitFor();
  await visit(page, "/chat");
  assert.equal(await field.inputValue(), "Where is the boat?");
  assertNoComplaints(page, "a chat that was left");
});

test("a double click on an example asks once", async () => {
  const page = await loggedIn(browser, node);
  const conversations = async () => (await node.get("/api/v1/conversations?limit=500")).items.length;
  const before = await conversations();
  await page.getByRole("button", { name: "What can you do?", exact: true }).dblclick();
  await page.getByRole("button", { name: "Copy answer" }).waitFor();
  assert.equal(await conversations(), before + 1);
  assertNoComplaints(page, "an example");
});

test("a call that requires approval is made only after the approval", async () => {
  const page = await loggedIn(browser, node);
  const asked = await ask(page, "convert 14:30 from Europe/Berlin to Asia/Tokyo");
  const card = asked.getByRole("region", { name: "Approval" });
  assert.match(await card.innerText(), /convert_time on time/);
  await screenshot(page, "chat-approval");
  await card.getByRole("button", { name: "Approve" }).click();
  await asked.getByText(/\d\d:30 in Tokyo/).filter({ visible: true }).first().waitFor();
  await page.getByRole("region", { name: "Approval" }).waitFor({ state: "detached" });
  assertNoComplaints(page, "approval");
});

test("a call that is not approved is not shown as failed", async () => {
  const page = await loggedIn(browser, node);
  const asked = await ask(page, "convert 14:30 from Europe/Berlin to Asia/Tokyo");
  await asked.getByRole("region", { name: "Approval" }).getByRole("button", { name: "Reject" }).click();
  await asked.getByText("refused", { exact: true }).waitFor();
  assert.equal(await asked.getByText("failed", { exact: true }).count(), 0);
  assertNoComplaints(page, "a call that is not approved");
});

test("a conversation is kept, renamed and found again after a reload", async () => {
  const page = await loggedIn(browser, node);
  await ask(page, "which servers are registered?");
  await page.waitForURL(/\/chat\/\w+/);
  await page.reload();
  await page.getByRole("article", { name: "Question and answer" }).first().waitFor();
  const current = page.getByRole("complementary", { name: "Conversations" }).locator("[aria-current=page]");
  await current.hover();
  await page.getByRole("button", { name: /^Actions for/ }).first().click();
  await page.getByRole("button", { name: "Rename" }).click();
  await page.getByLabel("Conversation title").fill("About servers");
  await page.keyboard.press("Enter");
  await page.getByRole("link", { name: /About servers/ }).waitFor();
  await assertEventually(async () => {
    const kept = await node.get("/api/v1/conversations");
    assert.ok(kept.items.some(({ title }) => title === "About servers"));
  });
  assertNoComplaints(page, "conversation list");
});

test("the page reports a lost node, and recovers with it", async () => {
  const page = await loggedIn(browser, node);
  await ask(page, "what time is it in Tokyo?");
  await node.kill();
  await page.getByText("The connection to Troupe is lost").waitFor();
  await node.spawn();
  await page.getByText("The connection to Troupe is lost").waitFor({ state: "hidden" });
  await assertEventually(async () => assert.equal(await page.getByRole("article", { name: "Question and answer" }).count(), 1));
});

test("without speech models, administrators can install them and others see no microphone", async () => {
  const page = await loggedIn(browser, node);
  await ask(page, "what time is it in Tokyo?");
  await page.getByRole("button", { name: "Set up voice" }).click();
  const dialog = page.getByRole("dialog", { name: "Set up voice" });
  await dialog.getByRole("button", { name: /^Install \(\d+\.?\d*\sMB\)$/ }).waitFor();
  await screenshot(page, "voice-setup");

  const { key } = await node.cli("key", "add", "ada", "--role", "user");
  const other = await loggedIn(browser, node, {}, key);
  await ask(other, "what time is it in Tokyo?");
  assert.equal(await other.getByRole("button", { name: /voice|speak|read aloud/i }).count(), 0);
  assert.equal(await other.getByRole("region", { name: "Node status" }).count(), 0);
  assertNoComplaints(other, "chat of a user");
});

test("missing models that limit an answer are offered to administrators only", async () => {
  const { key } = await node.cli("key", "add", "ben", "--role", "user");
  const [admin, user] = [await loggedIn(browser, node), await loggedIn(browser, node, {}, key)];
  const offer = (page) => page.getByRole("note", { name: "Missing models" });
  const photo = { name: "photo.png", mimeType: "image/png", buffer: await user.screenshot() };
  for (const page of [user, admin]) {
    await ask(page, "frobnicate the widget");
    await page.locator("input[type=file]").first().setInputFiles(photo);
    await page.getByText("an administrator can install it").waitFor();
  }
  for (const text of ["only keywords find tools", "cannot read photos"]) {
    await offer(admin).filter({ hasText: text }).getByRole("button", { name: /^Install \(/ }).waitFor();
  }
  await screenshot(admin, "missing-models");
  assert.equal(await offer(user).count(), 0);
  assert.equal(await user.getByText("model fetch").count(), 0);
  assertNoComplaints(user, "missing models");
});
