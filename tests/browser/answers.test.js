// Answers: always in view, drawn as people read them best, replaced when a question is asked again, exported and found; and the chat
// stays responsive in a long conversation.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { PHONE, assertAccessibleInBothThemes, assertNoComplaints, launch, loggedIn, screenshot, visit } from "./support/browser.js";
import { REPORT_PARAGRAPHS, conversation, receiveReport, scrollToFirstTurn } from "./support/chat.js";
import { TroupeNode, assertEventually, servers } from "./support/node.js";

const LONG_TURNS = 60;
const TURNS_AT_FIRST = 30;
/** Of the report; about 1,000 characters. */
const PARAGRAPHS_A_FRAME_MAX = 30;

let node;
let browser;

before(async () => {
  node = await TroupeNode.start();
  browser = await launch();
  await node.addServer("time", servers.time);
  await node.addServer("office", servers.office);
});
after(async () => {
  await browser?.close();
  await node?.stop();
});

const articles = (page) => page.getByRole("article", { name: "Question and answer" });

async function ask(page, text) {
  const before = await articles(page).count();
  await page.getByRole("textbox", { name: "Message" }).fill(text);
  await page.keyboard.press("Enter");
  const article = articles(page).nth(before);
  await article.getByRole("button", { name: "Copy answer" }).waitFor();
  return article;
}

/** Whether all of an element is between the top of the messages and the message field. */
async function assertInView(page, element, what) {
  await assertEventually(async () => {
    const [box, messages] = await Promise.all([element.boundingBox(), page.getByRole("group", { name: "Messages" }).boundingBox()]);
    const isInView = box && messages && box.y >= messages.y && box.y + box.height <= messages.y + messages.height;
    assert.ok(isInView, `${what} is out of view: ${JSON.stringify({ box, messages })}`);
  });
}

test("the first page shows questions that work", async () => {
  const page = await loggedIn(browser, node);
  await page.getByRole("button", { name: "What can you do?" }).waitFor();
  await screenshot(page, "welcome");
  await page.getByRole("button", { name: "What time is it in Tokyo?" }).click();
  await articles(page).getByText(/It is \d\d:\d\d in Tokyo/).waitFor();
  assertNoComplaints(page, "the first page");
});

test("each of six short answers is in view", async () => {
  const page = await loggedIn(browser, node);
  for (const question of ["what time is it in Tokyo?", "and in Paris?", "and in London?", "and in Sydney?", "and in Berlin?", "and in Cairo?"]) {
    const article = await ask(page, question);
    await assertInView(page, article.getByText(/It is \d\d:\d\d in/), question);
    await page.getByRole("button", { name: "Go to latest message" }).waitFor({ state: "detached" });
  }
  // A person who has scrolled up stays there until the next question.
  await page.getByRole("group", { name: "Messages" }).hover();
  await page.mouse.wheel(0, -400);
  await page.getByRole("button", { name: "Go to latest message" }).waitFor();
  const article = await ask(page, "and in Lima?");
  await assertInView(page, article.getByText(/It is \d\d:\d\d in/), "the answer after scrolling up");
  assertNoComplaints(page, "short answers");
});

test("a long list is a table of 20 rows that shows the others on request, and its beginning is in view", async () => {
  const page = await loggedIn(browser, node);
  const article = await ask(page, "list all invoices");
  await assertInView(page, article.getByText("list all invoices"), "the question");
  const table = article.getByRole("table", { name: "Result" });
  await assertEventually(async () => assert.equal(await table.getByRole("row").count(), 21));
  await screenshot(page, "answer-table");
  await assertAccessibleInBothThemes(page, "table");
  await article.getByRole("button", { name: "Show all rows" }).click();
  await table.getByRole("row").nth(300).waitFor();
  assert.equal(await article.getByRole("button", { name: "Show all rows" }).count(), 0);
  assertNoComplaints(page, "table");
});

test("formulas and code are drawn, and amounts of money are no formulas", async () => {
  const page = await loggedIn(browser, node);
  const article = await ask(page, "explain compound interest with a formula");
  await article.locator("math mfrac, math msup").first().waitFor();
  await article.locator(".hljs-keyword").first().waitFor();
  await article.getByText("A fee of $5 or $10 does not matter.").waitFor();
  await screenshot(page, "answer-formula");
  await assertAccessibleInBothThemes(page, "formulas and code");
  assertNoComplaints(page, "formulas and code");
});

test("a running call shows its progress, and its outcome when it was stopped", async () => {
  const page = await loggedIn(browser, node);
  await page.getByRole("textbox", { name: "Message" }).fill("scan the paper archive");
  await page.keyboard.press("Enter");
  const line = articles(page).last().locator("summary").first();
  await line.getByText(/office · scan_archive · \d+\ss · \d+\s% · Page \d/).waitFor();
  await screenshot(page, "answer-progress");
  await page.getByRole("button", { name: "Stop" }).click();
  await line.getByText("cancelled").waitFor();
  assertNoComplaints(page, "progress");
});

test("an edited question and a regenerated answer replace the old ones", async () => {
  const page = await loggedIn(browser, node);
  await ask(page, "what time is it in Tokyo?");
  const second = await ask(page, "and in Paris?");
  await second.hover();
  await second.getByRole("button", { name: "Edit question" }).click();
  await page.getByText("The new answer replaces the old one.").waitFor();
  const field = page.getByRole("textbox", { name: "Message" });
  assert.equal(await field.inputValue(), "and in Paris?");
  await field.fill("and in Berlin?");
  await page.keyboard.press("Enter");
  await articles(page).last().getByText(/It is \d\d:\d\d in Berlin/).waitFor();
  await page.getByText("and in Paris?").first().waitFor({ state: "detached" });
  assert.equal(await articles(page).count(), 2);

  const regenerate = articles(page).last().getByRole("button", { name: "Regenerate answer" });
  await regenerate.waitFor();
  const turns = async () => (await node.get(`/api/v1/conversations/${page.url().split("/").at(-1)}`)).history;
  const edited = (await turns()).at(-1).id;
  await regenerate.click();
  await assertEventually(async () => {
    const kept = await turns();
    assert.deepEqual(kept.map(({ question }) => question), ["what time is it in Tokyo?", "and in Berlin?"]);
    assert.equal(kept.at(-1).replaces, edited);
  });
  await page.reload();
  await regenerate.waitFor();
  assert.equal(await articles(page).count(), 2);
  assertNoComplaints(page, "replaced turns");
});

test("a conversation is found by its texts, and exported", async () => {
  const page = await loggedIn(browser, node);
  await ask(page, "what time is it in Reykjavik?");
  await ask(page, "and in Nairobi?");
  await page.getByRole("link", { name: "New conversation" }).first().click();
  const list = page.getByRole("complementary", { name: "Conversations" });
  await list.getByRole("searchbox").fill("nairobi");
  const found = list.getByRole("listitem");
  await found.getByText("and in Nairobi?").waitFor();
  assert.equal(await found.count(), 1);
  await screenshot(page, "search-texts");

  const save = async (name) => {
    await found.hover();
    await found.getByRole("button", { name: /^Actions for/ }).click();
    const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name }).click()]);
    return { name: download.suggestedFilename(), text: readFileSync(await download.path(), "utf8") };
  };
  const markdown = await save("Export as Markdown");
  assert.equal(markdown.name, "what-time-is-it-in-Reykjavik.md");
  assert.match(markdown.text, /^> and in Nairobi\?\n\nIt is \d\d:\d\d in Nairobi/m);
  const json = await save("Export as JSON");
  assert.equal(JSON.parse(json.text).history.length, 2);
  assertNoComplaints(page, "search and export");
});

test("a conversation uses all tools, or those of a virtual server", async () => {
  const definition = { title: "Front office", items: [{ server: "office", name: "list_invoices" }] };
  await node.send("PUT", "/api/v1/virtual/front", definition);
  const page = await loggedIn(browser, node);
  const tools = page.getByLabel("Tools", { exact: true });
  await tools.selectOption("Front office");
  const refused = await ask(page, "what time is it in Tokyo?");
  assert.equal(await refused.getByText(/It is \d\d:\d\d/).count(), 0);
  await page.reload();
  await refused.waitFor();
  const shown = await tools.inputValue();
  const address = `/api/v1/conversations/${page.url().split("/").at(-1)}`;
  const { virtual_server: kept } = await node.get(address);
  assert.deepEqual({ shown, kept }, { shown: "front", kept: "front" });

  // A question that follows the choice at once does not overtake it on a slow network.
  const sent = [];
  await page.route(`**${address}{,/messages}`, (route) => (route.request().method() === "GET" ? route.continue() : sent.push(route)));
  await tools.selectOption("All tools");
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("what time is it in Tokyo?");
  await page.keyboard.press("Enter");
  await assertEventually(async () => assert.equal(await field.inputValue(), ""));
  await page.evaluate((address) => fetch(address), address); // passes the route after all earlier requests
  assert.deepEqual(sent.map((route) => route.request().method()), ["PATCH"]);
  await sent[0].continue();
  await assertEventually(() => assert.equal(sent.length, 2));
  await sent[1].continue();
  await articles(page).nth(1).getByText(/It is \d\d:\d\d in Tokyo/).waitFor();
  assertNoComplaints(page, "choice of tools");
});

test("a missing argument is asked for with a form", async () => {
  const page = await loggedIn(browser, node);
  const article = await ask(page, "create an invoice for Contoso");
  const form = article.locator("form");
  await form.getByLabel("amount").fill("250");
  await form.getByLabel("currency").selectOption("EUR");
  await form.getByText("1 more argument").click();
  await form.getByLabel("note").fill("for tea");
  await screenshot(page, "answer-form");
  await assertAccessibleInBothThemes(page, "form");
  await form.getByRole("button", { name: "Call tool" }).click();
  const result = articles(page).nth(1);
  await result.getByRole("button", { name: "Copy answer" }).waitFor();
  const { history } = await node.get(`/api/v1/conversations/${page.url().split("/").at(-1)}`);
  assert.deepEqual({ ...history.at(-1).calls[0].arguments, customer: "" }, { customer: "", amount: 250, currency: "EUR", note: "for tea" });
  assertNoComplaints(page, "form");
});

test("a declined question shows guesses as forms, also after a reload, and no command to a user", async () => {
  const { key } = await node.cli("key", "add", "newcomer", "--role", "user");
  const page = await loggedIn(browser, node, {}, key);
  await ask(page, "Has anybody in the accounts department ever grasped compound growth?");
  await page.reload();
  const article = articles(page).first();
  await article.getByText(/only (a guess|guesses)\./).waitFor();
  await screenshot(page, "answer-guesses");
  await assertAccessibleInBothThemes(page, "guesses");
  await article.locator("details").filter({ hasText: "explain_interest on office" }).getByRole("button", { name: "Call tool" }).click();
  await articles(page).nth(1).getByRole("button", { name: "Copy answer" }).waitFor();
  // Without its forms, the first answer shows its whole text.
  const text = await article.textContent();
  assert.match(text, /I called nothing/);
  assert.doesNotMatch(text, /troupe llm/);
  assertNoComplaints(page, "guesses");
});

test("on a phone nothing is wider than the screen", async () => {
  const page = await loggedIn(browser, node, { viewport: PHONE });
  for (const question of ["list all invoices", "explain compound interest with a formula"]) await ask(page, question);
  const width = await page.evaluate(() => document.querySelector("#main").scrollWidth);
  assert.ok(width <= PHONE.width, `${width} px`);
  await screenshot(page, "answers-phone");
  assertNoComplaints(page, "phone");
});

/** Runs in the page: counts what is added to the chat from now on. */
function countChanges() {
  const changes = (globalThis.changes = { paragraphsOfFrames: [0], inEarlierTurns: 0, documents: 0 });
  globalThis.DOMParser.prototype.parseFromString = new Proxy(DOMParser.prototype.parseFromString, {
    apply: (...call) => ++changes.documents && Reflect.apply(...call),
  });
  // The last turn loses its buttons when the next one begins.
  const earlier = new Set([...document.querySelectorAll("article")].slice(0, -1));
  new MutationObserver((records) => {
    for (const { target, addedNodes } of records) {
      const added = [...addedNodes].filter((node) => node instanceof Element);
      if (earlier.has((target instanceof Element ? target : target.parentElement)?.closest("article"))) changes.inEarlierTurns++;
      if (target.className === "prose") changes.paragraphsOfFrames[changes.paragraphsOfFrames.length - 1] += added.length;
    }
  }).observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
  const nextFrame = () => changes.paragraphsOfFrames.push(0) && requestAnimationFrame(nextFrame);
  nextFrame();
}

// bench.js measures the times.
test("a long chat opens with its last turns, earlier ones follow, and a long answer is drawn in small steps", async () => {
  const id = await conversation(node, LONG_TURNS);
  const page = await loggedIn(browser, node);
  await visit(page, `/chat/${id}`);
  await page.getByRole("button", { name: "Regenerate answer" }).waitFor();
  assert.equal(await articles(page).count(), TURNS_AT_FIRST);
  await scrollToFirstTurn(page);
  assert.equal(await articles(page).count(), LONG_TURNS);

  await page.getByRole("textbox", { name: "Message" }).fill("build the annual report");
  await page.evaluate(countChanges);
  await receiveReport(page);
  const { paragraphsOfFrames, inEarlierTurns, documents } = await page.evaluate(() => globalThis.changes);
  assert.equal(await articles(page).last().locator(".prose > p").count(), REPORT_PARAGRAPHS);
  assert.equal(inEarlierTurns, 0, "earlier turns were drawn again");
  const drawing = paragraphsOfFrames.filter((count) => count > 0);
  assert.ok(Math.max(...drawing) <= PARAGRAPHS_A_FRAME_MAX, `paragraphs of each frame: ${drawing}`);
  // A frame may end within a paragraph, which the next frame replaces.
  const drawn = drawing.reduce((sum, count) => sum + count);
  assert.ok(drawn <= REPORT_PARAGRAPHS + drawing.length, `${drawn} paragraphs were drawn in ${drawing.length} frames`);
  assert.ok(documents <= 2 * drawing.length, `the sanitizer created ${documents} documents in ${drawing.length} frames`);
  assertNoComplaints(page, "a long conversation");
});
