// A language model is connected in the settings, and answers questions from then on.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assertAccessibleInBothThemes, assertNoComplaints, launch, loggedIn, screenshot } from "./support/browser.js";
import { MODEL_KEY as KEY, ScriptedModel, calling } from "./support/model.js";
import { TroupeNode, assertEventually, servers } from "./support/node.js";

let node;
let browser;
let model;

/** Asks for the time in Tokyo, or tells the last result. */
function reply(messages, tools) {
  const name = tools.find((name) => name.endsWith("get_current_time"));
  return messages.at(-1).role === "user" && name ? calling([name, { timezone: "Asia/Tokyo" }]) : { content: "The **model** says that it is evening." };
}

before(async () => {
  model = await ScriptedModel.start(reply, 8192);
  node = await TroupeNode.start();
  await node.addServer("time", servers.time);
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await node?.stop();
  model?.stop();
});

test("a language model is connected from the first page, and answers", async () => {
  const page = await loggedIn(browser, node);
  await page.getByRole("link", { name: "Connect a language model" }).click();
  const panel = page.getByRole("region", { name: "Language model" });
  await panel.getByText("No language model is connected").waitFor();
  await assertAccessibleInBothThemes(page, "settings without a language model");

  await panel.getByLabel("Provider or URL").fill(model.url);
  await panel.getByLabel("API key").fill("wrong");
  await panel.getByRole("button", { name: "Connect model" }).click();
  await panel.getByText(/rejects the API key/).waitFor();
  page.complaints = page.complaints.filter((complaint) => !complaint.includes("422"));

  await panel.getByLabel("API key").fill(KEY);
  await panel.getByRole("button", { name: "Connect model" }).click();
  await panel.getByText("scripted", { exact: true }).waitFor();
  await panel.getByText(/Context: 8,192 tokens/).waitFor();
  await panel.getByText(/OLLAMA_CONTEXT_LENGTH/).waitFor();
  assert.equal(await panel.getByLabel("API key").count(), 0);
  await assertAccessibleInBothThemes(page, "settings with a language model");
  await screenshot(page, "settings-language-model");

  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Chat" }).click();
  await page.getByRole("textbox", { name: "Message" }).fill("Wie spät ist es in Tokio?");
  await page.keyboard.press("Enter");
  const article = page.getByRole("article", { name: "Question and answer" });
  await article.getByText(/says that it is evening/).waitFor();
  assert.equal(await page.getByLabel("Model", { exact: true }).count(), 0, "one model needs no picker");
  assertNoComplaints(page, "a language model");
});

test("a second model is added with prices, and chosen in the chat", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/settings`);
  const panel = page.getByRole("region", { name: "Language models" });
  await panel.getByRole("button", { name: "Add model" }).click();
  await panel.getByLabel("Provider or URL").fill(model.url);
  await panel.getByLabel("Name in the chat").fill("acme/large");
  await panel.getByText("Prices and advanced settings").click();
  await panel.getByLabel("Input price", { exact: true }).fill("2");
  await panel.getByLabel("Context length in tokens").fill("64000");
  await panel.getByRole("button", { name: "Connect model" }).click();
  await panel.getByRole("button", { name: "Edit acme/large" }).click();
  await panel.getByLabel("Output price").fill("10");
  await assertAccessibleInBothThemes(page, "the form of a language model");
  await screenshot(page, "settings-model-form");
  await panel.getByRole("button", { name: "Save model" }).click();
  await panel.getByText("Context: 64,000 tokens · A million tokens: 2 input, 2 cached, 10 output").waitFor();

  await page.getByLabel("Fallback model").selectOption("acme/large");
  await page.getByLabel("Instructions").fill("State prices in euros.");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await panel.getByText("fallback", { exact: true }).waitFor();
  const { connected, fallback, instructions } = await node.get("/api/v1/language-model");
  assert.deepEqual([connected.name, fallback, instructions], ["scripted", "acme/large", "State prices in euros."]);
  await assertAccessibleInBothThemes(page, "settings with two language models");
  await screenshot(page, "settings-language-models");

  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Chat" }).click();
  const picker = page.getByLabel("Model", { exact: true });
  const ask = async (usage) => {
    await page.getByRole("textbox", { name: "Message" }).fill("Wie spät ist es in Tokio?");
    await page.keyboard.press("Enter");
    await page.getByRole("article", { name: "Question and answer" }).getByText(usage).waitFor();
  };
  await picker.selectOption("acme/large");
  await ask("acme/large · 6,000 tokens in, 40 out · cost 0.0124");
  await page.reload();
  await assertEventually(async () => assert.equal(await picker.inputValue(), "acme/large"));
  await picker.selectOption({ label: "scripted (default)" });
  await ask("scripted · 6,000 tokens in, 40 out");
  await assertAccessibleInBothThemes(page, "a chat with a choice of models");
  await screenshot(page, "chat-models");
  assertNoComplaints(page, "two language models");
});

test("a disconnected model answers no longer", async () => {
  const page = await loggedIn(browser, node);
  await page.goto(`${node.base}/#/settings`);
  const panel = page.getByRole("region", { name: "Language model" });
  for (const name of ["acme/large", "scripted"]) {
    await panel.getByRole("button", { name: `Disconnect ${name}` }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Disconnect" }).click();
  }
  await panel.getByText("No language model is connected").waitFor();
  assertNoComplaints(page, "disconnecting a language model");
});
