// Screen reading: a node reads the page in another Chromium and shows its text, until screen reading is switched off.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { assertAccessibleInBothThemes, assertNoComplaints, launch, loggedIn, screenshot } from "./support/browser.js";
import { TroupeNode, freePort } from "./support/node.js";

const SHOP = `<!doctype html><html lang="en"><title>Shop</title><h1>Your basket</h1>
<label>Password <input type="password" value="hunter2-secret"></label><button>Place order now</button></html>`;

let site;
let seen;
let shop;
let node;
let browser;

before(async () => {
  site = createServer((_, response) => response.setHeader("content-type", "text/html").end(SHOP));
  await new Promise((listening) => site.listen(0, "127.0.0.1", listening));
  const port = await freePort();
  seen = await launch(`--remote-debugging-port=${port}`);
  shop = await seen.newPage();
  await shop.goto(`http://127.0.0.1:${site.address().port}/`);
  process.env.TROUPE_GLAZYR_CDP_URL = `http://127.0.0.1:${port}`;
  node = await TroupeNode.start();
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await node?.stop();
  await seen?.close();
  site?.close();
});

async function openScreen(page) {
  await page.getByRole("button", { name: "Attach" }).click();
  await page.getByRole("button", { name: "View screen text" }).click();
  return page.getByRole("dialog", { name: "Screen text" });
}

test("the captured text and its age follow the screen", async () => {
  const page = await loggedIn(browser, node);
  const dialog = await openScreen(page);
  await dialog.getByText(/Page “Shop” at http.*button “Place order now”/s).waitFor();
  assert.doesNotMatch(await dialog.innerText(), /hunter2/);
  await assertAccessibleInBothThemes(page, "the screen as it is seen");
  await screenshot(page, "screen-now");

  await shop.evaluate(() => (document.querySelector("button").textContent = "Sold out"));
  const changedAt = Date.now();
  await dialog.getByText("button “Sold out”").waitFor();
  const time = dialog.getByRole("time");
  assert.ok(Date.parse(await time.getAttribute("datetime")) >= changedAt, "it was seen after it had changed");
  assert.match(await time.innerText(), /^\w+ \d+, \d\d:\d\d:\d\d$/);
  assertNoComplaints(page, "the screen");
});

test("a failed switch of screen reading is reported in the dialog", async () => {
  const page = await loggedIn(browser, node);
  const dialog = await openScreen(page);
  await dialog.getByText("button “Sold out”").waitFor();
  await page.route("**/api/v1/screen/switch", (route) => (route.request().method() === "PUT" ? route.abort() : route.continue()));
  await dialog.getByRole("switch", { name: "Allow screen reading" }).click();
  await dialog.getByText("Screen reading not changed").waitFor();
});

test("an answer about the screen shows the age of the capture, and the switch ends screen reading", async () => {
  const page = await loggedIn(browser, node);
  const ask = async () => {
    await page.getByRole("textbox", { name: "Message" }).fill("What does the button on the page say?");
    await page.keyboard.press("Enter");
    const article = page.getByRole("article", { name: "Question and answer" }).last();
    await article.getByRole("link", { name: "View trace" }).first().waitFor();
    return article;
  };
  const answered = await ask();
  await answered.getByText("The button says “Sold out”.").waitFor();
  const card = answered.locator("details").filter({ hasText: "Screen: Shop" });
  assert.match(await card.locator("summary").innerText(), /[\d.]+\s(µs|ms|s|min) old/);
  await card.locator("summary").click();
  await card.getByText("button “Sold out”").waitFor();

  const dialog = await openScreen(page);
  await dialog.getByText("button “Sold out”").waitFor();
  await dialog.getByRole("switch", { name: "Allow screen reading" }).click();
  await dialog.getByText("Screen reading is off.").waitFor();
  assert.equal(await dialog.getByText("Sold out").count(), 0);
  await assertAccessibleInBothThemes(page, "no screen");
  for (const query of ["", "?max_age_ms=0"]) await assert.rejects(node.get(`/api/v1/screen${query}`), /403 .*T5021/);
  await dialog.getByRole("button", { name: "Close" }).last().click();
  await page.getByRole("link", { name: "New conversation" }).first().click();
  await answered.waitFor({ state: "detached" });
  const blind = await ask();
  assert.doesNotMatch(await blind.innerText(), /Sold out|Screen: Shop/);

  const again = await openScreen(page);
  await again.getByRole("switch", { name: "Allow screen reading" }).click();
  await again.getByText("button “Sold out”").waitFor();
  assertNoComplaints(page, "the switch");
});
