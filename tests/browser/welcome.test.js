// The empty chat: what a user sees, and how an administrator connects a language model of this machine. Voice has its own tests.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assertAccessibleInBothThemes, assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, visit } from "./support/browser.js";
import { ScriptedModel } from "./support/model.js";
import { TroupeNode, assertEventually, servers } from "./support/node.js";

let node;
let browser;
let model;
let localModelServers;

before(async () => {
  model = await ScriptedModel.start(() => ({ content: "Guten Tag!" }));
  localModelServers = [{ program: "Ollama", url: model.url, models: ["tiny", "scripted"] }];
  node = await TroupeNode.startWith(() => ({ TROUPE_CONVERSATION_APPROVAL_RULES: "troupe/current_time=deny" }));
  await node.addServer("team", servers.team);
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await node?.stop();
  model?.stop();
});

const examplesOf = (page) => page.getByRole("list", { name: "Examples" }).getByRole("button");
const offerOf = (page) => page.getByRole("region", { name: "Questions in your own words" });

test("a user sees examples that work with the user's tools, and neither setup nor commands", async () => {
  await node.cli("user", "add", "ada");
  const { key } = await node.send("POST", "/api/v1/keys", { name: "laptop", role: "user", user: "ada" });
  const page = await loggedIn(browser, node, { localModelServers }, key);
  // The chat may not call the clock, and the list of issues requires a repository.
  const examples = ["What's the weather in Paris?", "What is 15 % of 80?", "What can you do?"];
  await assertEventually(async () => assert.deepEqual(await examplesOf(page).allInnerTexts(), examples));
  await assertAccessibleOnAllScreens(page, "welcome-user");
  assert.doesNotMatch(await page.getByRole("region", { name: "Conversation", exact: true }).innerText(), /install|connect|without/i);
  assert.equal(await page.getByRole("button", { name: /voice|speak/i }).count(), 0);
  assert.equal(await page.evaluate(() => globalThis.localModelSearches), 0);
  for (const text of examples) assert.equal((await node.send("POST", "/api/v1/ask", { text })).status, "answered", text);

  await node.cli("access", "deny", "user:ada", "team");
  await visit(page, "/documents");
  const [answer] = await Promise.all([page.waitForResponse("**/api/v1/examples"), visit(page, "/chat")]);
  assert.deepEqual((await answer.json()).items, []);
  await examplesOf(page).getByText("What can you do?").click();
  await page.getByRole("button", { name: "Copy answer" }).waitFor();
  assert.doesNotMatch(await page.getByRole("article").innerText(), /troupe [a-z]/);
  assertNoComplaints(page, "the empty chat of a user");
});

test("a model of this machine is not connected by a click if a node runs on another machine", async () => {
  const page = await loggedIn(browser, node, { localModelServers, route: "/documents" });
  const cluster = await node.get("/api/v1/cluster");
  cluster.members.push({ ...cluster.members[0], cluster_address: "beta.example:7501" });
  await page.route("**/api/v1/cluster", (route) => route.fulfill({ json: cluster }));
  await visit(page, "/chat");
  await offerOf(page).getByText("a URL that the other nodes can reach").waitFor();
  assert.equal(await offerOf(page).getByRole("button").count(), 0);
});

test("a model of this machine is proposed, and connected by a click", async () => {
  const page = await loggedIn(browser, node, { localModelServers });
  const offer = offerOf(page);
  await offer.getByLabel("Language model").selectOption("scripted");
  await offer.getByText("Ollama on Troupe's machine has the language model scripted").waitFor();
  await page.getByRole("button", { name: /^Install/ }).waitFor();
  await assertAccessibleOnAllScreens(page, "welcome-admin");
  assert.equal((await node.get("/api/v1/language-models")).total, 0);

  await offer.getByRole("button", { name: "Connect" }).click();
  await offer.getByRole("alert").getByText(/API key/).waitFor();
  await assertAccessibleInBothThemes(page, "a model that is not connected", "welcome-refused");
  page.complaints = page.complaints.filter((complaint) => !complaint.includes("422"));

  model.needsKey = false;
  await offer.getByRole("button", { name: "Connect" }).click();
  await offer.waitFor({ state: "detached" });
  await page.getByRole("textbox", { name: "Message" }).fill("Hallo!");
  await page.keyboard.press("Enter");
  await page.getByRole("article").getByText("Guten Tag!").waitFor();
  assertNoComplaints(page, "a model of this machine");
});
