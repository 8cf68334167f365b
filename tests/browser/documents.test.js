// Documents in the browser: given with a question, read, cited, found again, taken away.
import assert from "node:assert/strict";
import { mkdirSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { act, assertAccessibleInBothThemes, assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, open, screenshot } from "./support/browser.js";
import { longTest } from "./support/long.js";
import { PICTURES, TroupeNode, assertEventually, whyAbsent } from "./support/node.js";

const HANDBOOK = `# Lighthouse handbook

## Lamp

The lamp of the lighthouse is lit at sunset and has a power of 900 watts.

## Keeper

The keeper feeds the cat of the lighthouse at seven in the morning. Her name is Pharos.
`;
/** Models that see take their time on a busy machine. */
const SEEN_WITHIN_MS = 300_000;
const file = (name, text, mimeType = "text/markdown") => ({ name, mimeType, buffer: Buffer.from(text) });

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

/** Opens the library and adds files. The chat has a file input, too, and stays until the library has loaded. */
async function addToLibrary(page, files) {
  await page.getByRole("link", { name: "Documents" }).click();
  await page.getByRole("heading", { name: "Documents", level: 1 }).waitFor();
  await page.locator("input[type=file]").setInputFiles(files);
}

/** Drops or pastes a file. */
function give(page, how, name, text) {
  return page.getByRole("textbox", { name: "Message" }).evaluate(
    (element, [how, name, text]) => {
      const data = new DataTransfer();
      data.items.add(new File([text], name, { type: "text/plain" }));
      const options = { bubbles: true, cancelable: true };
      if (how === "paste") return void element.dispatchEvent(new ClipboardEvent("paste", { ...options, clipboardData: data }));
      for (const type of ["dragenter", "dragover", "drop"]) element.dispatchEvent(new DragEvent(type, { ...options, dataTransfer: data }));
    },
    [how, name, text],
  );
}

test("a question with a file is answered from it, and the answer shows where", async () => {
  const page = await loggedIn(browser, node);
  await page.locator("input[type=file]").setInputFiles(file("handbook.md", HANDBOOK));
  const tray = page.getByRole("list", { name: "Attached files" });
  await tray.getByText("Ready").waitFor();
  await assertAccessibleInBothThemes(page, "a file to go with a question");
  await page.getByRole("textbox", { name: "Message" }).fill("What is the name of the cat?");
  await page.keyboard.press("Enter");
  const article = page.getByRole("article", { name: "Question and answer" });
  await article.getByRole("link", { name: "handbook.md" }).waitFor();
  await article.locator(".prose").getByText(/Pharos/).first().waitFor();
  await tray.waitFor({ state: "detached" }); // The next question does not get the same files.
  await screenshot(page, "documents-answer");
  await article.getByRole("group", { name: "Sources" }).getByRole("button").first().click();
  const passage = page.getByRole("dialog", { name: "handbook.md" });
  await passage.locator("[aria-current]").getByText(/Pharos/).waitFor();
  await screenshot(page, "documents-passage");
  await assertAccessibleInBothThemes(page, "a cited passage");
  await passage.getByRole("link", { name: "Open document" }).click();
  await page.getByRole("heading", { level: 1, name: "handbook.md" }).waitFor();
  await page.getByText(/900 watts/).waitFor();
  await assertAccessibleInBothThemes(page, "a document");
  assertNoComplaints(page, "documents in a chat");
});

test("the citation of a row opens that row in a table, and only cited passages are sources", async () => {
  const rows = Array.from({ length: 600 }, (_, index) => `${index === 333 ? "Zebedee" : `C${index}`},${index % 2 ? "Riga" : "Kiel"},${index + 1}`);
  const orders = join(node.folder, "orders.csv");
  writeFileSync(orders, ["Customer,City,Amount", ...rows].join("\n"));
  await node.cli("document", "add", orders);
  const page = await loggedIn(browser, node);
  const dialog = page.getByRole("dialog", { name: "orders.csv" });
  // A calculation, and a quotation.
  for (const question of ["what is the amount of Zebedee in orders.csv?", "search my documents for Zebedee Riga"]) {
    await page.getByRole("textbox", { name: "Message" }).fill(question);
    await page.getByRole("button", { name: "Send", exact: true }).click();
    const sources = page.getByRole("article").filter({ hasText: question }).getByRole("group", { name: "Sources" }).getByRole("button");
    await sources.first().click();
    assert.equal(await sources.count(), 1);
    const row = dialog.locator("tr[aria-current]");
    await row.waitFor();
    assert.deepEqual(await row.getByRole("cell").allInnerTexts(), ["Zebedee", "Riga", "334"]);
    const { y } = await row.boundingBox();
    assert.ok(y > 0 && y < page.viewportSize().height, "the row is in view");
    await screenshot(page, "documents-row");
    await assertAccessibleInBothThemes(page, "a cited row");
    await dialog.getByRole("button", { name: "Close" }).click();
  }
  await page.getByRole("button", { name: /passages found but not cited/ }).click();
  await page.getByRole("group", { name: "Passages that are not cited" }).waitFor();
  await node.cli("document", "remove", "orders.csv");
  assertNoComplaints(page, "a cited row");
});

test("files are dropped and pasted too, and one that cannot be read holds the question back", async () => {
  const page = await loggedIn(browser, node);
  await give(page, "drop", "dropped.txt", "Dropped words.");
  await give(page, "paste", "pasted.txt", "Pasted words.");
  const tray = page.getByRole("list", { name: "Attached files" });
  await tray.getByText("Ready").nth(1).waitFor();
  await page.locator("input[type=file]").setInputFiles(file("broken.pdf", "%PDF-1.7 and no more", "application/pdf"));
  await tray.locator(".text-bad").waitFor();
  await screenshot(page, "documents-tray");
  await page.getByRole("textbox", { name: "Message" }).fill("What was dropped?");
  await page.keyboard.press("Enter");
  await page.getByText(/broken.pdf cannot be read. Remove this file/).waitFor();
  await page.getByRole("button", { name: "Remove broken.pdf" }).click();
  await tray.getByText("broken.pdf").waitFor({ state: "detached" });
});

test("an attachment keeps its name, and its question is asked again after another one was deleted", async () => {
  const page = await loggedIn(browser, node);
  const FERRY = "The ferry leaves at noon.";
  await page.locator("input[type=file]").setInputFiles([file("ferry.md", FERRY), file("crossing.md", FERRY)]);
  await page.getByRole("list", { name: "Attached files" }).getByText("Ready").nth(1).waitFor();
  await page.getByRole("textbox", { name: "Message" }).fill("When does the ferry leave in crossing.md?");
  await page.keyboard.press("Enter");
  const article = page.getByRole("article", { name: "Question and answer" });
  await article.locator(".prose").getByText(/noon/).first().waitFor();

  const address = await article.getByRole("link", { name: "ferry.md" }).getAttribute("href");
  await node.cli("document", "remove", address.split("/").at(-1));
  await article.getByRole("button", { name: "Regenerate answer" }).click();
  await page.getByText("Asked without ferry.md, which was deleted").waitFor();
  await article.getByRole("link", { name: "ferry.md" }).waitFor({ state: "detached" });
  await article.locator(".prose").getByText(/noon/).first().waitFor();
});

test("the library searches the texts of documents, and deletes documents", async () => {
  const page = await loggedIn(browser, node);
  await addToLibrary(page, file("recipe.md", "# Pancakes\n\nStir flour, milk and two eggs."));
  const row = page.getByRole("row", { name: /recipe\.md/ });
  await row.getByText("ready").waitFor();
  await screenshot(page, "documents-library");
  await assertAccessibleInBothThemes(page, "the library");
  await page.getByLabel("Search in all documents").fill("how many eggs");
  await page.getByRole("region", { name: "Found passages" }).getByText(/two eggs/).click();
  await page.getByRole("dialog", { name: "recipe.md" }).getByRole("button", { name: "Close" }).click();
  await page.getByLabel("Search in all documents").fill("");
  await act(row, "", "Delete");
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await row.waitFor({ state: "detached" });
  assertNoComplaints(page, "the library");
});

test("a second file of one name replaces the first only on request", async () => {
  const page = await loggedIn(browser, node);
  await addToLibrary(page, file("terms.md", "The notice period is four weeks."));
  const row = page.getByRole("row", { name: /terms\.md/ });
  await row.waitFor();
  await page.getByRole("list", { name: "Attached files" }).waitFor({ state: "detached" });
  await page.locator("input[type=file]").setInputFiles(file("terms.md", "The notice period is six weeks."));
  await page.getByText("Another document has this name.").waitFor();
  await page.getByRole("button", { name: "Replace terms.md" }).click();
  await row.getByText("Version 2").waitFor();
  assert.equal(await row.count(), 1);
  await node.cli("document", "remove", "terms.md");
});

test("a shared document shows its owner, and others cannot delete it", async () => {
  const handbook = join(node.folder, "staff-handbook.txt");
  writeFileSync(handbook, "The office is closed on Fridays.");
  await node.cli("document", "add", handbook, "--collection", "staff");
  await node.cli("document", "collection", "staff", "--share");
  const { key } = await node.cli("key", "add", "bob", "--role", "user");
  const page = await loggedIn(browser, node, {}, key);
  await addToLibrary(page, file("own.md", "Mine alone."));
  const own = page.getByRole("row", { name: /own\.md/ });
  await own.getByText("Private", { exact: true }).waitFor();
  await own.getByRole("button", { name: "Actions for" }).waitFor();
  const shared = page.getByRole("row", { name: /staff-handbook\.txt/ });
  await shared.getByText("Shared with everyone").waitFor();
  await shared.getByText("admin", { exact: true }).waitFor();
  assert.equal(await shared.getByRole("button", { name: "Actions for" }).count(), 0);
  await screenshot(page, "documents-shared");
  await assertAccessibleInBothThemes(page, "shared documents");
  await shared.getByRole("link", { name: "staff-handbook.txt" }).click();
  await page.getByText("Shared with everyone, collection staff").waitFor();
  assertNoComplaints(page, "shared documents");
});

/** Runs in the page: the share of dark pixels below each mark of a drawn page. */
function inkBelowMarks(drawn) {
  const canvas = drawn.querySelector("canvas");
  const frame = canvas.getBoundingClientRect();
  const copy = new OffscreenCanvas(canvas.width, canvas.height).getContext("2d", { willReadFrequently: true });
  copy.drawImage(canvas, 0, 0);
  return [...drawn.querySelectorAll("rect")].map((mark) => {
    const { x, y, width, height } = mark.getBoundingClientRect();
    const { data } = copy.getImageData(...[x - frame.x, y - frame.y, width, height].map((px) => (px * canvas.width) / frame.width));
    return data.filter((value, index) => index % 4 === 0 && value < 128).length / (data.length / 4);
  });
}

test("a passage of a PDF file is marked on its page, and pdf.js is loaded only then", async () => {
  const printer = await open(browser);
  await printer.setContent(`<p>The harbour opens at six.<p style="break-before: page; padding: 300px 100px">The ferry to Ostend costs 48 euros.`);
  const pdf = file("tariff.pdf", await printer.pdf(), "application/pdf");
  const page = await loggedIn(browser, node);
  await addToLibrary(page, pdf);
  await page.getByRole("row", { name: /tariff\.pdf/ }).getByText("ready").waitFor();
  await page.getByLabel("Search in all documents").fill("ferry to Ostend");
  const found = page.getByRole("region", { name: "Found passages" }).getByText(/48 euros/);
  await found.waitFor();
  const hasPdfjs = () => page.evaluate(() => performance.getEntriesByType("resource").some(({ name }) => name.includes("/assets/pdf")));
  assert.equal(await hasPdfjs(), false);
  await found.click();
  const dialog = page.getByRole("dialog", { name: "tariff.pdf" });
  await dialog.getByText("Page 2. The passage is marked.").waitFor();
  assert.equal(await hasPdfjs(), true);
  await assertAccessibleOnAllScreens(page, "cited-page");
  const ink = await dialog.getByRole("img", { name: "Page 2" }).evaluate(inkBelowMarks);
  assert.ok(ink.length > 0 && ink.every((share) => share > 0.03 && share < 0.5), `the marks are not on text: ${ink}`);
  await dialog.getByRole("button", { name: "Show text" }).click();
  await dialog.locator("[aria-current]").getByText(/48 euros/).waitFor();
  assertNoComplaints(page, "a cited page"); // includes violations of the content security policy
});

test("a passage of a replaced version says so, and leads to the current one", async () => {
  const upload = async (body) => {
    const headers = { authorization: `Bearer ${node.key}` };
    const answer = await fetch(`${node.base}/api/v1/documents?name=mooring.txt&path=fees/mooring.txt`, { method: "POST", headers, body });
    assert.ok(answer.ok, await answer.text());
  };
  await upload("Mooring costs 12 euros.");
  const page = await loggedIn(browser, node, { route: "/documents" });
  await page.getByRole("row", { name: /fees\/mooring\.txt/ }).getByText("ready").waitFor();
  await page.getByLabel("Search in all documents").fill("mooring");
  const found = page.getByRole("region", { name: "Found passages" }).getByText(/12 euros/);
  await found.waitFor();
  await upload("Mooring costs 15 euros.");
  await found.click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("This is version 1, which has been replaced.").waitFor();
  await dialog.getByText(/12 euros/).waitFor();
  await assertAccessibleInBothThemes(page, "a replaced version");
  await dialog.getByRole("link", { name: "Open the current version" }).click();
  await page.getByText("fees/mooring.txt, version 2").waitFor();
  await page.getByText(/15 euros/).waitFor();
  assertNoComplaints(page, "versions");
});

test("a collection is shared with a group, whose member adds a file, and is deleted", async () => {
  const offer = join(node.folder, "spring-offer.txt");
  writeFileSync(offer, "The discount is five per cent.");
  await node.cli("document", "add", offer, "--collection", "offers");
  await node.cli("group", "add", "sales");
  await node.cli("user", "add", "grace", "--group", "sales");
  const { key } = await node.cli("key", "add", "laptop", "--user", "grace");
  const owner = await loggedIn(browser, node, { route: "/documents" });
  const dialog = owner.getByRole("dialog");
  await owner.getByRole("button", { name: "Share offers" }).click();
  await dialog.getByRole("combobox", { name: "Writers" }).fill("group:sales");
  await owner.keyboard.press("Enter");
  await assertAccessibleInBothThemes(owner, "the rights of a collection");
  await dialog.getByRole("button", { name: "Save" }).click();
  await owner.getByText("Writers: group:sales").waitFor();

  const member = await loggedIn(browser, node, { route: "/documents" }, key);
  await member.getByRole("row", { name: /spring-offer\.txt/ }).getByRole("cell", { name: "Shared Collection offers" }).waitFor();
  assert.equal(await member.getByRole("button", { name: "Share offers" }).count(), 0);
  await member.getByLabel("Collection for new files").selectOption("offers");
  await member.locator("input[type=file]").setInputFiles(file("autumn-offer.md", "The discount is ten per cent."));
  await member.getByRole("row", { name: /autumn-offer\.md/ }).getByText("Collection offers").waitFor();
  await assertAccessibleOnAllScreens(member, "library-of-a-writer");
  assertNoComplaints(member, "a writer");

  await owner.getByRole("button", { name: "Delete collection offers" }).click();
  await dialog.getByRole("textbox").fill("offers");
  await dialog.getByRole("button", { name: "Delete" }).click();
  await owner.getByRole("row", { name: /spring-offer\.txt/ }).waitFor({ state: "detached" });
  assertNoComplaints(owner, "a collection");
});

test("a collection shows its folders, and how fresh it is", async () => {
  const folder = join(node.folder, "sites");
  for (const [site, hour] of [["Riga", "seven"], ["Turku", "nine"]]) {
    mkdirSync(join(folder, site), { recursive: true });
    writeFileSync(join(folder, site, "Opening hours of the gate, the canteen and the workshop.md"), `The gate opens at ${hour}.`);
  }
  await node.cli("document", "sync", folder, "--collection", "sites");
  const page = await loggedIn(browser, node, { route: "/documents" });
  const folders = page.getByRole("navigation", { name: "Folders" });
  await folders.getByRole("button", { name: "sites" }).click();
  await page.getByText(`Mirrors ${folder}. Last complete sync:`).waitFor();
  await assertAccessibleOnAllScreens(page, "library-folders");
  await folders.getByRole("button", { name: "Turku" }).click();
  await page.getByLabel("Search in this folder").fill("gate");
  const found = page.getByRole("region", { name: "Found passages" });
  await found.getByText("sites/Turku/Opening hours").waitFor();
  assert.doesNotMatch(await found.innerText(), /seven/);
  assertNoComplaints(page, "folders");
});

longTest("the page of a picture shows similar pictures", { skip: whyAbsent("vision") }, async () => {
  const seeing = await TroupeNode.startWithModels();
  try {
    const page = await loggedIn(browser, seeing);
    const names = ["motorcycle_left.png", "motorcycle_right.png", "coffee.png"];
    await addToLibrary(page, names.map((name) => join(PICTURES, name)));
    for (const name of names) await page.getByRole("row", { name }).getByText("ready").waitFor({ timeout: SEEN_WITHIN_MS });
    await page.getByRole("link", { name: "motorcycle_left.png" }).click();
    await page.getByRole("img", { name: "motorcycle_left.png" }).waitFor();
    const similar = page.getByRole("region", { name: "Similar images" });
    await similar.getByText("motorcycle_right.png").waitFor();
    assert.equal(await similar.getByRole("listitem").count(), 1);
    await screenshot(page, "documents-similar");
    await assertAccessibleInBothThemes(page, "a picture");
    await similar.getByRole("link").click();
    await page.getByRole("heading", { level: 1, name: "motorcycle_right.png" }).waitFor();
    assertNoComplaints(page, "pictures");
  } finally {
    await seeing.stop();
  }
});

test("an edited question keeps its file", async () => {
  const page = await loggedIn(browser, node);
  await page.locator("input[type=file]").setInputFiles(file("handbook.md", HANDBOOK));
  await page.getByRole("list", { name: "Attached files" }).getByText("Ready").waitFor();
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("What is the name of the cat?");
  await page.keyboard.press("Enter");
  const article = page.getByRole("article", { name: "Question and answer" });
  await article.getByRole("button", { name: "Copy answer" }).waitFor();
  await article.hover();
  await article.getByRole("button", { name: "Edit question" }).click();
  await field.fill("How is the cat called?");
  await page.keyboard.press("Enter");
  await article.getByText("How is the cat called?").waitFor();
  await article.getByRole("link", { name: "handbook.md" }).first().waitFor();
  assertNoComplaints(page, "an edited question with a file");
});

test("files beyond the limit are reported", async () => {
  const page = await loggedIn(browser, node);
  const files = Array.from({ length: 17 }, (_, index) => file(`page-${index}.md`, `Page ${index}.`));
  await page.locator("input[type=file]").setInputFiles(files);
  await page.getByText(/^1 file not added/).waitFor();
  const attached = page.getByRole("list", { name: "Attached files" }).getByRole("listitem");
  await assertEventually(async () => assert.equal(await attached.count(), 16));
  assertNoComplaints(page, "many files");
});

test("a file shows what was not read, and one that is too large is not sent", async () => {
  const page = await loggedIn(browser, node);
  const picker = page.locator("input[type=file]");
  await picker.setInputFiles(file("offer.html", "<p>In stock.</p><p hidden>Sold out.</p>", "text/html"));
  await page.getByText("offer.html: Not read: hidden text.").waitFor();
  const sent = [];
  page.on("request", (request) => request.method() === "POST" && sent.push(request.url()));
  const large = join(node.folder, "large.txt");
  writeFileSync(large, "");
  truncateSync(large, 65 * 1024 * 1024);
  await picker.setInputFiles(large);
  await page.getByText('the file "large.txt" has 65 MiB; the limit is 64 MiB').waitFor();
  assert.deepEqual(sent, []);
});
