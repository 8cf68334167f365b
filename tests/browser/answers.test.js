// Answers: always in view, drawn as people read them best, replaced when a question is asked again, exported and found; and the chat
// stays responsive in a long conversation.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { PHONE, assertAccessibleInBothThemes, assertNoComplaints, launch, loggedIn, longestTaskMs, screenshot } from "./support/browser.js";
import { TroupeNode, assertEventually, eventually, servers } from "./support/node.js";

const LONG_TURNS = 200;
const FRAME_MS_MAX = 50;
const FRAME_ROUNDS_MAX = 12;
const SLOW_NETWORK_MS = 1_000;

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

async function post(path, body) {
  const answer = await fetch(`${node.base}/api/v1${path}`, {
    method: "POST",
    headers: { authorization: `Bearer ${node.key}`, "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  assert.ok(answer.ok, `${path}: ${answer.status}`);
  return answer.json();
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
  const put = await fetch(`${node.base}/api/v1/virtual/front`, {
    method: "PUT",
    headers: { authorization: `Bearer ${node.key}`, "content-type": "application/json" },
    body: JSON.stringify(definition),
  });
  assert.ok(put.ok);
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
  await page.route(`**${address}`, async (route) => {
    if (route.request().method() === "PATCH") await pause(SLOW_NETWORK_MS);
    await route.continue();
  });
  await tools.selectOption("All tools");
  const answered = await ask(page, "what time is it in Tokyo?");
  await answered.getByText(/It is \d\d:\d\d in Tokyo/).waitFor();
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

test("on a phone nothing is wider than the screen", async () => {
  const page = await loggedIn(browser, node, { viewport: PHONE });
  for (const question of ["list all invoices", "explain compound interest with a formula"]) await ask(page, question);
  const width = await page.evaluate(() => document.querySelector("#main").scrollWidth);
  assert.ok(width <= PHONE.width, `${width} px`);
  await screenshot(page, "answers-phone");
  assertNoComplaints(page, "phone");
});

test("200 turns open about as fast as 10, earlier ones follow, and no frame is long while text streams", async () => {
  const conversation = async (turns) => {
    const { id } = await post("/conversations", { title: `${turns} turns` });
    for (let turn = 0; turn < turns; turn++) await post("/ask", { conversation_id: id, text: `what is ${turn} plus 1?` });
    return id;
  };
  const [short, long] = [await conversation(10), await conversation(LONG_TURNS)];
  const page = await loggedIn(browser, node);
  const openedAfter = async (id) => {
    await page.evaluate(() => (location.hash = "#/documents"));
    await page.getByRole("heading", { name: "Documents" }).waitFor();
    const openedMs = page.evaluate(async (id) => {
      const start = performance.now();
      location.hash = `#/chat/${id}`;
      while (!document.querySelector("[aria-label='Regenerate answer']")) await new Promise(requestAnimationFrame);
      return performance.now() - start;
    }, id);
    await page.getByRole("button", { name: "Regenerate answer" }).waitFor();
    return openedMs;
  };
  await openedAfter(short); // The first time includes loading the scripts.
  const times = { short: [], long: [] };
  for (let round = 0; round < 5; round++) {
    times.short.push(await openedAfter(short));
    times.long.push(await openedAfter(long));
  }
  // Other programs can only make a round slower.
  const [shortMs, longMs] = [Math.min(...times.short), Math.min(...times.long)];
  assert.ok(longMs < 3 * shortMs + 50, `10 turns: ${shortMs} ms, ${LONG_TURNS} turns: ${longMs} ms`);
  assert.ok((await articles(page).count()) <= 40);

  // Earlier turns come while the person scrolls up, and the page stays where it was.
  await page.getByRole("group", { name: "Messages" }).hover();
  await eventually("the first question", 60_000, async () => {
    await page.mouse.wheel(0, -2_000);
    return page.getByText("what is 0 plus 1?", { exact: true }).count();
  });
  assert.equal(await articles(page).count(), LONG_TURNS);

  // A slow page has a long frame in each round. A busy machine, or scripts that are not yet optimised, cause one only in some.
  const longestMs = [];
  for (let drawn = LONG_TURNS; drawn < LONG_TURNS + FRAME_ROUNDS_MAX; drawn++) {
    await page.getByRole("textbox", { name: "Message" }).fill("build the annual report");
    const longest = await longestTaskMs(browser, page, async () => {
      await page.keyboard.press("Enter");
      // A locator would search the whole page, which takes longer than a frame.
      const isComplete = (drawn) => {
        const articles = document.querySelectorAll("article");
        return articles.length > drawn && articles[articles.length - 1].textContent.includes("Line 399 of the report has");
      };
      await page.waitForFunction(isComplete, drawn, { polling: 250 });
    });
    longestMs.push(longest);
    if (longest <= FRAME_MS_MAX) break;
  }
  console.log(`MEASURED longest frame of each round: ${longestMs.map(Math.round).join(", ")} ms (limit ${FRAME_MS_MAX} ms in one round)`);
  assert.ok(Math.min(...longestMs) <= FRAME_MS_MAX, `the longest frames took ${longestMs} ms`);
  assertNoComplaints(page, "a long conversation");
});
