// The manual that the node serves.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, open, visit } from "./support/browser.js";
import { TroupeNode, assertEventually } from "./support/node.js";

let browser;
let node;

before(async () => ([browser, node] = await Promise.all([launch(), TroupeNode.start()])));
after(() => Promise.all([browser?.close(), node?.stop()]));

test("the manual is read and searched without a sign-in and without a network", async () => {
  const page = await open(browser);
  const requested = [];
  page.on("request", (request) => requested.push(request.url()));
  await page.goto(`${node.base}/manual`);
  const article = page.getByRole("article");
  await article.locator('a[href="#/manual/concepts"]').first().click();
  await assertEventually(async () => assert.ok(await article.getByRole("img").first().evaluate((image) => image.naturalWidth > 0)));
  await assertAccessibleOnAllScreens(page, "manual");

  await page.getByRole("searchbox").fill("--ca-file");
  const hit = page.getByRole("list", { name: "Results" }).getByRole("link", { name: /troupe server add$/ });
  await hit.waitFor();
  await assertAccessibleOnAllScreens(page, "manual-search");
  await hit.click();
  const { y } = await article.locator("#manual-troupe-server-add:focus").boundingBox();
  assert.ok(y > 0 && y < 200, `the heading is at ${y} px`);

  await page.goto(`${node.base}/errors/T2003`);
  await page.getByRole("link", { name: "manual" }).click();
  await article.locator("#manual-t2003:focus").waitFor();
  assert.deepEqual(requested.filter((url) => !url.startsWith(`${node.base}/`)), []);
  // Without a sign-in, the request for the session answers 401.
  page.complaints = page.complaints.filter((complaint) => !complaint.includes("401"));
  assertNoComplaints(page, "the manual");
});

test("a page of the UI and Ctrl K lead to the manual", async () => {
  const page = await loggedIn(browser, node);
  await visit(page, "/access/guards");
  await page.getByRole("link", { name: "Manual" }).click();
  await page.waitForURL(/#\/manual\/guards$/);
  await page.keyboard.press("Control+k");
  await page.getByRole("combobox", { name: "Name" }).fill("T2003");
  await page.keyboard.press("Enter");
  await page.waitForURL(/reference\/errors\?heading=t2003$/);
  assertNoComplaints(page, "links to the manual");
});
