// Whole jobs with a language model: approvals within a turn, changes that stay, files, rows, and the forms of servers.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { assertAccessibleInBothThemes, assertNoComplaints, launch, loggedIn, screenshot } from "./support/browser.js";
import { MODEL_KEY, ScriptedModel, calling } from "./support/model.js";
import { TroupeNode, assertEventually, servers } from "./support/node.js";

const BODY = `${"A line of the mail.\n".repeat(100)}<b>The **end**</b>`;
const mail = (to, body = "Hello") => ["studio__send_mail", { to, body }];
/** The calls that the model makes for each question. */
const JOBS = {
  "Write to Ada": [mail("ada@example.com", BODY)],
  "Write to Bob and Eve": [mail("bob@example.com"), mail("eve@example.com")],
  "Write to Kim": [mail("kim@example.com")],
  "Write to Lou": [mail("lou@example.com")],
  "Who runs the desk": [["desk__own", { target: "user" }]],
  "Draw and export": [["studio__draw_chart", {}], ["studio__export_archive", {}]],
  "Show the sales": [["studio__list_sales", {}]],
  "Find me a room": [["studio__find_room", {}]],
};

let node;
let browser;
let model;
let callTool;
/** The messages of the model's last request, as JSON. */
let lastRequest;

function reply(messages) {
  lastRequest = JSON.stringify(messages);
  const jobOf = ({ role, content }) => role === "user" && Object.keys(JOBS).find((question) => JSON.stringify(content).includes(question));
  const asked = messages.findLastIndex(jobOf);
  if (asked < 0 || messages.slice(asked).some(({ role }) => role === "assistant")) return { content: "That is all." };
  return { content: "One moment.", ...calling(...JOBS[jobOf(messages[asked])]) };
}

before(async () => {
  model = await ScriptedModel.start(reply);
  node = await TroupeNode.start();
  browser = await launch();
  await node.addServer("studio", servers.studio);
  await node.send("POST", "/api/v1/language-models", { url: model.url, api_key: MODEL_KEY });
  callTool = await node.mcp(node.key);
});
after(async () => {
  await browser?.close();
  await node?.stop();
  model?.stop();
});

const articles = (page) => page.getByRole("article", { name: "Question and answer" });
const approval = (page) => page.getByRole("region", { name: "Approval" });
const mailsTo = async (name) => (await callTool("studio__list_recipients")).split(`${name}@example.com`).length - 1;

/** Sends a message; returns its turn. */
async function send(page, text) {
  const before = await articles(page).count();
  await page.getByRole("button", { name: "Send", exact: true }).waitFor();
  await page.getByRole("textbox", { name: "Message" }).fill(text);
  await page.keyboard.press("Enter");
  return articles(page).nth(before);
}

async function download(page, link) {
  const [file] = await Promise.all([page.waitForEvent("download"), link.click()]);
  return readFileSync(await file.path());
}

test("an approved mail is sent once, and stays visible when the answer is regenerated", async () => {
  const page = await loggedIn(browser, node);
  const first = await send(page, "Write to Ada");
  await first.getByText("One moment.").waitFor();
  await approval(page).waitFor();
  assert.ok((await approval(page).textContent()).includes(BODY), "the card shows the whole text");
  await approval(page).getByText(/^Scroll to read all 2,\d+ characters/).waitFor();
  await assertAccessibleInBothThemes(page, "an approval", "jobs-approval");
  const secondTab = await page.context().newPage();
  await secondTab.goto(page.url());
  await approval(secondTab).getByRole("button", { name: "Approve" }).click();
  await articles(secondTab).getByText("That is all.").waitFor();
  await secondTab.close();
  await first.getByText("That is all.").waitFor();
  assert.equal(await articles(page).count(), 1);
  assert.doesNotMatch(await first.textContent(), /May I call/);

  await first.getByRole("button", { name: "Regenerate answer" }).click();
  await approval(page).getByText("This call may repeat a change").waitFor();
  assert.equal(await page.getByRole("button", { name: "Allow in this chat" }).count(), 0);
  await approval(page).getByRole("button", { name: "Reject" }).click();
  await articles(page).nth(1).getByText("That is all.").waitFor();
  const assertChangeShown = async () => {
    await first.getByText("Replaced by a later question.").waitFor();
    await first.getByRole("group", { name: "Changes" }).getByText("ada@example.com").waitFor();
    assert.equal(await first.locator("button").count(), 0);
  };
  await assertChangeShown();
  await page.reload();
  await assertChangeShown();
  await screenshot(page, "jobs-replaced");
  assert.equal(await mailsTo("ada"), 1);
  assertNoComplaints(page, "a regenerated answer");
});

test("a call is left out, and a tool is allowed for the chat until it is revoked", async () => {
  const page = await loggedIn(browser, node);
  const first = await send(page, "Write to Bob and Eve");
  await approval(page).getByRole("checkbox").nth(1).uncheck();
  await approval(page).getByRole("button", { name: "Allow in this chat" }).click();
  await first.getByText("That is all.").waitFor();
  await (await send(page, "Write to Kim")).getByText("That is all.").waitFor();

  const revoke = page.getByRole("button", { name: "Revoke studio/send_mail" });
  await revoke.click();
  await revoke.waitFor({ state: "detached" });
  const asked = await send(page, "Write to Lou");
  await approval(page).waitFor();
  await (await send(page, "yes")).getByText("That is all.").waitFor();
  await asked.getByText("Approval was requested for send_mail on studio.").waitFor();
  assert.doesNotMatch(await asked.textContent(), /May I call/);
  assert.deepEqual(await Promise.all(["bob", "eve", "kim", "lou"].map(mailsTo)), [1, 0, 1, 1]);
  assertNoComplaints(page, "an allowed tool");
});

test("a tool without annotations is allowed for good until it is revoked", async () => {
  await node.addServer("desk", ["python3", fileURLToPath(new URL("../servers/reaching.py", import.meta.url))]);
  const page = await loggedIn(browser, node);
  const first = await send(page, "Who runs the desk");
  await approval(page).getByText("Troupe does not know whether desk/own can change something.").waitFor();
  await approval(page).getByRole("button", { name: "Allow for good" }).click();
  await first.getByText("That is all.").waitFor();

  const other = await loggedIn(browser, node);
  await (await send(other, "Who runs the desk")).getByText("That is all.").waitFor();
  await other.getByRole("button", { name: "Allowed tools" }).click();
  await assertAccessibleInBothThemes(other, "the allowed tools", "jobs-allowed");
  await other.getByRole("button", { name: "Revoke desk/own" }).click();
  await other.getByText("You have allowed no tool for good.").waitFor();
  await other.keyboard.press("Escape");
  await send(other, "Who runs the desk");
  await approval(other).waitFor();
  assertNoComplaints(other, "a tool that is allowed for good");
});

test("a chart from a tool is seen, and a file is downloaded", async () => {
  const page = await loggedIn(browser, node);
  const turn = await send(page, "Draw and export");
  await turn.getByText("That is all.").waitFor();
  const files = turn.getByRole("list", { name: "Files in this answer" });
  await assertEventually(async () => assert.equal(await files.locator("img").evaluate((picture) => picture.naturalWidth), 240));
  assert.ok((await download(page, files.getByRole("link").first())).length > 48 * 1024);
  const bytes = await download(page, files.getByRole("link", { name: /^Download archive/ }));
  assert.deepEqual([...bytes], Array.from({ length: 256 }, (_, byte) => byte));
  await screenshot(page, "jobs-files");

  await turn.locator("summary").first().click();
  await turn.locator("summary", { hasText: "export_archive" }).click();
  await turn.getByText("Result", { exact: true }).waitFor();
  assert.ok(!(await turn.textContent()).includes(bytes.toString("base64").slice(0, 40)), "the card shows no Base64");
  assertNoComplaints(page, "files");
});

test("rows are seen as a chart and as a table, and saved as CSV", async () => {
  const page = await loggedIn(browser, node);
  const rows = (await send(page, "Show the sales")).getByRole("group", { name: "Rows of list_sales" });
  await rows.getByRole("button", { name: "Table" }).click();
  await rows.getByRole("cell", { name: "day 19" }).waitFor();
  await rows.getByRole("button", { name: "Chart" }).click();
  await rows.getByRole("img", { name: /^Bar chart of amount by day: .* from 100 to 1099$/ }).waitFor();
  await rows.getByText(/^Only the first 1,000 of 1,200 rows/).waitFor();
  await rows.getByLabel("Type", { exact: true }).selectOption("Line");
  await rows.getByRole("img", { name: /^Line chart/ }).waitFor();
  await screenshot(page, "jobs-chart");
  const csv = (await download(page, rows.getByRole("link", { name: "Save as CSV" }))).toString().trim().split("\n");
  assert.equal(csv.length, 1_201);
  assert.match(csv.at(-1), /day 1199/);
  assertNoComplaints(page, "rows");
});

test("the form of a server is filled in, and the model gets the person's instructions", async () => {
  const page = await loggedIn(browser, node);
  await page.getByRole("button", { name: "Instructions" }).click();
  const dialog = page.getByRole("dialog", { name: "Your instructions" });
  await dialog.getByRole("textbox").fill("Prefer quiet rooms.");
  await dialog.getByRole("button", { name: "Save" }).click();
  await dialog.waitFor({ state: "detached" });

  const turn = await send(page, "Find me a room");
  const form = turn.locator("form", { hasText: "The server studio asks for your input" });
  await form.getByText("How many people will come?").waitFor();
  await form.getByLabel("Guests").fill("6");
  await assertAccessibleInBothThemes(page, "the form of a server", "jobs-form");
  await form.getByRole("button", { name: "Accept" }).click();
  await turn.getByText("That is all.").waitFor();
  assert.equal(await form.count(), 0);
  assert.match(lastRequest, /Room 4 has 6 seats/);
  assert.match(lastRequest, /Prefer quiet rooms/);
  assertNoComplaints(page, "the form of a server");
});

test("a long pasted text becomes an attachment", async () => {
  const page = await loggedIn(browser, node);
  await page.getByRole("textbox", { name: "Message" }).evaluate((area) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", "A line of the log.\n".repeat(2_000));
    area.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
  });
  await (await send(page, "What is in it?")).getByText("That is all.").waitFor();
  assert.match(lastRequest, /pasted-text\.txt.*A line of the log/);
});
