// Measures a long chat beside a short one: the time to open it, and the longest frame while a long answer arrives. Checks no limit.
import { conversation, receiveReport, scrollToFirstTurn } from "./support/chat.js";
import { launch } from "./support/chromium.js";
import { standInForLocalModels } from "./support/model.js";
import { TroupeNode, servers } from "./support/node.js";

const TURNS = [10, 200];
const ROUNDS = 5;

const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

/** The tasks of the page's main thread during `work`, in milliseconds of processor time: other programs of the machine do not count. */
async function tasksMs(browser, page, work) {
  await browser.startTracing(page, { categories: ["toplevel"] });
  await work();
  const { traceEvents } = JSON.parse((await browser.stopTracing()).toString());
  const threadOf = ({ pid, tid }) => `${pid} ${tid}`;
  const named = traceEvents.filter(({ name, args }) => name === "thread_name" && args.name === "CrRendererMain");
  const main = new Set(named.map(threadOf));
  const tasks = traceEvents.filter((event) => event.name === "ThreadControllerImpl::RunTask" && event.tdur && main.has(threadOf(event)));
  if (tasks.length === 0) throw new Error("the trace has no tasks");
  return tasks.map(({ tdur }) => tdur / 1_000);
}

/** Each round has a new page: a page that has seen the answer before would be faster than it is for people. */
async function round(browser, node, id) {
  const page = await browser.newPage({ viewport: { width: 1360, height: 860 } });
  page.setDefaultTimeout(120_000);
  await standInForLocalModels(page);
  await page.goto((await node.loginLink()).replace("#/login", "#/chat"));
  await page.getByRole("button", { name: "What can you do?" }).waitFor();
  const opening = await tasksMs(browser, page, async () => {
    await page.evaluate((id) => (location.hash = `#/chat/${id}`), id);
    await page.waitForFunction(() => document.querySelector("article:last-of-type .prose > p:not([class])"));
  });
  await scrollToFirstTurn(page);
  await page.getByLabel("Message", { exact: true }).fill("build the annual report");
  const answering = await tasksMs(browser, page, () => receiveReport(page));
  await page.close();
  const { history } = await node.get(`/api/v1/conversations/${id}`);
  await node.send("POST", `/api/v1/conversations/${id}/messages`, { text: "what is 1 plus 1?", replaces: history.at(-1).id });
  return { openMs: opening.reduce((sum, ms) => sum + ms), frameMs: Math.max(...answering) };
}

const node = await TroupeNode.start();
let browser;
try {
  browser = await launch();
  await node.addServer("office", servers.office);
  const chats = [];
  for (const turns of TURNS) chats.push({ turns, id: await conversation(node, turns), rounds: [] });
  for (let count = 0; count < ROUNDS; count++) {
    for (const chat of chats) chat.rounds.push(await round(browser, node, chat.id));
  }
  console.log(`Processor time of the page, median of ${ROUNDS} rounds (lowest to highest)`);
  for (const [key, what] of Object.entries({ openMs: "Opening the chat", frameMs: "Longest frame of a long answer" })) {
    for (const { turns, rounds } of chats) {
      const values = rounds.map((measured) => Math.round(measured[key]));
      console.log(`${what}, ${turns} turns: ${median(values)} ms (${Math.min(...values)} to ${Math.max(...values)})`);
    }
  }
} finally {
  await browser?.close();
  await node.stop();
}
