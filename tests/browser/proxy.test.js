// The web UI behind a real nginx with TLS: with a host name, and below a path that the proxy passes on or removes.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assertNoComplaints, launch, loggedIn } from "./support/browser.js";
import { Nginx, RESOLVER } from "./support/nginx.js";
import { TroupeNode, assertEventually, freePort } from "./support/node.js";

let browser;

before(async () => (browser = await launch(RESOLVER, "--ignore-certificate-errors")));
after(() => browser?.close());

for (const [what, host, path, removesPath] of [
  ["a host name", "troupe.example.org", "", false],
  ["a path", "example.org", "/troupe", false],
  ["a path that the proxy removes", "example.org", "/troupe", true],
]) {
  test(`the UI works at ${what}`, async (context) => {
    const port = await freePort();
    const publicUrl = `https://${host}:${port}${path}`;
    const node = await TroupeNode.startWith(() => ({ TROUPE_EDGE_PUBLIC_URL: publicUrl }));
    context.after(() => node.stop());
    const nginx = await Nginx.start({ port, nodePort: node.port, host, removesPath });
    context.after(() => nginx.stop());

    const page = await loggedIn(browser, node);
    assert.ok(page.url().startsWith(`${publicUrl}/#/`), page.url());
    const [cookie] = await page.context().cookies(`${publicUrl}/`);
    assert.deepEqual([cookie.path, cookie.secure, cookie.httpOnly], [`${path}/`, true, true]);

    let liveUrl;
    page.on("websocket", (socket) => socket.once("framereceived", () => (liveUrl = socket.url())));
    await page.reload();
    await assertEventually(() => assert.equal(liveUrl, `${publicUrl.replace("https", "wss")}/api/v1/live`));

    await page.goto(`${publicUrl}/#/access/keys`);
    await page.getByRole("button", { name: "Create key" }).click();
    const dialog = page.getByRole("dialog", { name: "Create key" });
    await dialog.getByLabel("Name", { exact: true }).fill("desktop");
    await dialog.getByRole("button", { name: "Create", exact: true }).click();
    await page.getByText(`${publicUrl}/mcp`).waitFor();
    assertNoComplaints(page, what);
  });
}
