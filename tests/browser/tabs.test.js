// The chat beside other tabs, other chats and other scripts: nothing is lost, and nothing goes where it does not belong.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assertNoComplaints, launch, loggedIn, visit } from "./support/browser.js";
import { conversation } from "./support/chat.js";
import { TroupeNode, assertEventually } from "./support/node.js";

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

const field = (page) => page.getByRole("textbox", { name: "Message" });
const list = (page) => page.getByRole("complementary", { name: "Conversations" });
const tray = (page) => page.getByRole("list", { name: "Attached files" });
const questions = async (id) => (await node.get(`/api/v1/conversations/${id}`)).history.map(({ question }) => question);
const countChats = async () => (await node.get("/api/v1/conversations?limit=500")).items.length;

async function send(page, text) {
  await field(page).fill(text);
  await field(page).press("Enter");
}

async function attach(page, name) {
  await page.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(`The text of ${name}.`) });
  await tray(page).getByText("Ready").waitFor();
}

async function actOnChat(page, title, action) {
  await list(page).getByRole("link", { name: title }).hover();
  await page.getByRole("button", { name: `Actions for ${title}` }).click();
  await page.getByRole("button", { name: action, exact: true }).click();
}

test("the keys that end unfinished input neither send nor cancel", async () => {
  const id = await conversation(node, 1);
  const page = await loggedIn(browser, node, { route: `/chat/${id}` });
  await page.getByRole("button", { name: "Edit question" }).click();
  await field(page).fill("東京");
  for (const key of ["Enter", "Escape"]) {
    for (const mark of [{ keyCode: 229 }, { isComposing: true }]) await field(page).dispatchEvent("keydown", { key, ...mark });
  }
  assert.equal(await field(page).inputValue(), "東京");
  await field(page).press("Enter");
  await assertEventually(async () => assert.deepEqual(await questions(id), ["東京"]));
});

test("messages, titles and each block of an answer have their own direction", async () => {
  const arabic = "ما هو Troupe اليوم؟";
  const page = await loggedIn(browser, node);
  const directionOf = (locator) => locator.evaluate((element) => getComputedStyle(element).direction);
  await field(page).fill(arabic);
  assert.equal(await directionOf(field(page)), "rtl");
  await field(page).press("Enter");
  await page.getByRole("button", { name: "Copy answer" }).waitFor();
  assert.equal(await directionOf(page.getByRole("article").getByText(arabic, { exact: true })), "rtl");
  assert.equal(await directionOf(list(page).getByText(arabic)), "rtl");

  await page.route("**/api/v1/conversations/*", async (route) => {
    const json = await (await route.fetch()).json();
    Object.assign(json.history[0], { offers: [], answer: `${arabic}\n\nIn English.\n\n- ${arabic}\n\n> ${arabic}\n\n| ${arabic} |\n| - |\n| 1 |` });
    await route.fulfill({ json });
  });
  await page.reload();
  await page.locator(".prose table").waitFor();
  const blocks = await page.locator(".prose > *").all();
  assert.deepEqual(await Promise.all(blocks.map(directionOf)), ["rtl", "ltr", "rtl", "rtl", "rtl"]);
});

test("an unsent file stays with the draft of its chat", async () => {
  const [one, other] = [await conversation(node, 1), await conversation(node, 2)];
  const page = await loggedIn(browser, node, { route: `/chat/${one}` });
  await attach(page, "salary.txt");
  await visit(page, `/chat/${other}`);
  await send(page, "what is 5 plus 5?");
  await assertEventually(async () => assert.equal((await questions(other)).length, 3));
  assert.deepEqual((await node.get(`/api/v1/conversations/${other}`)).history.at(-1).attachments ?? [], []);
  await visit(page, "/documents");
  await visit(page, `/chat/${one}`);
  await tray(page).getByText("salary.txt").waitFor();
  assertNoComplaints(page, "drafts with files");
});

test("the list and its search results follow this tab and another", async () => {
  const page = await loggedIn(browser, node);
  const other = await page.context().newPage();
  await other.goto(`${node.base}/#/chat`);
  await list(other).getByRole("link", { name: "1 turns" }).first().waitFor();
  const inBoth = (title, state) => Promise.all([page, other].map((tab) => list(tab).getByRole("link", { name: title }).waitFor({ state })));
  await send(page, "what is 4711 plus 1?");
  await inBoth("what is 4711 plus 1?");

  for (const tab of [page, other]) {
    const searched = tab.waitForResponse(/search=4711/);
    await tab.getByLabel("Search conversations").fill("4711");
    await searched;
  }
  await actOnChat(page, "what is 4711 plus 1?", "Rename");
  await page.getByLabel("Conversation title").fill("Cologne");
  await page.keyboard.press("Enter");
  await inBoth("Cologne");
  await actOnChat(page, "Cologne", "Delete");
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await inBoth("Cologne", "detached");
  assertNoComplaints(page, "two tabs");
});

for (const hears of [true, false]) {
  test(`an edited question keeps a later turn of which the page has ${hears ? "heard" : "not heard"}`, async () => {
    const id = await conversation(node, 1);
    const page = await loggedIn(browser, node, { route: `/chat/${id}` });
    if (!hears) {
      await page.routeWebSocket("**/api/v1/live", () => {});
      await page.reload();
    }
    await page.getByRole("button", { name: "Edit question" }).click();
    await field(page).fill("what is 7 plus 7?");
    await node.send("POST", "/api/v1/ask", { conversation_id: id, text: "what is 2 plus 2?" });
    if (!hears) {
      await field(page).press("Enter");
      await page.getByText(/^Message not sent: the conversation has continued/).waitFor();
    }
    await page.getByText("This is sent as a new question.").waitFor();
    await page.getByRole("button", { name: "Send", exact: true }).click();
    await assertEventually(async () => assert.deepEqual(await questions(id), ["what is 0 plus 1?", "what is 2 plus 2?", "what is 7 plus 7?"]));
  });
}

test("a first message that fails stays a draft with its file, and leaves no conversation", async () => {
  const page = await loggedIn(browser, node);
  const before = await countChats();
  await page.route("**/api/v1/conversations/*/messages", (route) => route.abort());
  await attach(page, "boat.txt");
  await send(page, "Where is the boat?");
  await page.getByText(/^Message not sent/).waitFor();
  await page.waitForURL(/#\/chat$/);
  await assertEventually(async () => assert.equal(await field(page).inputValue(), "Where is the boat?"));
  await tray(page).getByText("boat.txt").waitFor();
  assert.equal(await countChats(), before);
  assert.equal(await list(page).getByRole("listitem").filter({ hasText: "New conversation" }).count(), 0);
});

test("a first message whose response is lost keeps its conversation", async () => {
  const page = await loggedIn(browser, node);
  await page.route("**/api/v1/conversations/*/messages", async (route) => {
    await route.fetch();
    await route.abort();
  });
  const checked = page.waitForEvent("requestfailed").then(() => page.waitForResponse(/conversations\/\w+$/));
  await send(page, "what is 8 plus 8?");
  await checked;
  await page.getByRole("button", { name: "Copy answer" }).waitFor();
  assert.deepEqual(await questions(page.url().split("/").at(-1)), ["what is 8 plus 8?"]);
  assert.equal(await field(page).inputValue(), "");
});
