// Long conversations, for the tests and the benchmark.
import { eventually } from "./node.js";

/** The number of paragraphs in the annual report of the server `office`. */
export const REPORT_PARAGRAPHS = 400;

/** Creates a conversation of short turns; returns its ID. */
export async function conversation(node, turns) {
  const { id } = await node.send("POST", "/api/v1/conversations", { title: `${turns} turns` });
  for (let turn = 0; turn < turns; turn++) await node.send("POST", "/api/v1/ask", { conversation_id: id, text: `what is ${turn} plus 1?` });
  return id;
}

/** Scrolls up until all turns are drawn. */
export async function scrollToFirstTurn(page) {
  await page.getByRole("group", { name: "Messages" }).hover();
  const isDrawn = () => document.querySelector("article").previousElementSibling.textContent !== "Show earlier messages";
  await eventually("the first question", 120_000, async () => {
    await page.mouse.wheel(0, -2_000);
    return page.evaluate(isDrawn);
  });
}

/** Sends the question in the message field, and waits for the end of the report. */
export async function receiveReport(page) {
  await page.keyboard.press("Enter");
  // A locator would search the whole page, which takes longer than a frame.
  const endsWith = (text) => [...document.querySelectorAll("article")].at(-1).querySelector(".prose > :last-child")?.textContent.startsWith(text);
  await page.waitForFunction(endsWith, `Line ${REPORT_PARAGRAPHS - 1} of the report has some words.`, { polling: 250 });
}
