// From an empty node to a called tool; upgrades, permissions and requests.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, visit } from "./support/browser.js";
import { CACHE, freePort, TroupeNode, whyAbsent } from "./support/node.js";

const SERVERS = join(CACHE, "../servers");

const press = (scope, name) => scope.getByRole("button", { name, exact: true }).click();
const entry = (name, version, environmentVariables = []) => ({
  name: `com.example/${name}`,
  description: "Sends friendly greetings",
  version,
  packages: [{ registryType: "npm", identifier: "greeter", version, transport: { type: "stdio" }, environmentVariables }],
});

describe("catalogue", { skip: whyAbsent("sandbox") }, () => {
  let registries;
  let base;
  let node;
  let browser;
  const publish = (order) => fetch(`${base}/publish`, { method: "POST", body: JSON.stringify(order) });

  before(async () => {
    const port = await freePort();
    base = `http://127.0.0.1:${port}`;
    registries = spawn("python3", [join(SERVERS, "registries.py"), port], { stdio: ["ignore", "pipe", "inherit"] });
    await once(registries.stdout, "data");
    await publish({ count: 2000, hours_ago: 2 });
    await publish({ servers: [entry("greeter", "1.0.0"), entry("private", "1.0.0", [{ name: "API_TOKEN", isRequired: true, isSecret: true }])] });
    node = await TroupeNode.startWith(() => ({ NPM_CONFIG_REGISTRY: `${base}/npm/` }));
    browser = await launch();
  });
  after(async () => {
    await browser?.close();
    await node?.stop();
    registries?.kill();
  });

  test("three clicks lead from an empty node to a called tool", async () => {
    const page = await loggedIn(browser, node);
    await page.getByRole("link", { name: "Add a server" }).click();
    await page.getByLabel("URL of a registry").waitFor();
    await assertAccessibleOnAllScreens(page, "catalog-empty");
    await page.keyboard.press("ControlOrMeta+a");
    await page.keyboard.type(`${base}\n`);
    await page.locator("input[type=search]:focus").waitFor();
    await page.keyboard.type("friendly greetings");
    await press(page, "Install com.example/greeter");
    await press(page, "Call tool");
    await page.getByText("Hello from 1.0.0").first().waitFor();
    assertNoComplaints(page, "installing");
  });

  test("an upgrade shows its changes first, and can be undone", async () => {
    const page = await loggedIn(browser, node);
    await publish({ servers: [entry("greeter", "2.0.0")] });
    await visit(page, "/registry/catalog");
    await press(page, "Refresh company");
    await page.getByRole("button", { name: "Upgrade to 2.0.0" }).waitFor();
    await assertAccessibleOnAllScreens(page, "catalog");
    await press(page, "Upgrade to 2.0.0");
    await page.getByText("Added: part").waitFor();
    await assertAccessibleOnAllScreens(page, "catalog-upgrade");
    await press(page, "Switch to 2.0.0");
    await page.getByText("greeter has version 2.0.0").waitFor();
    await visit(page, "/registry/servers/greeter");
    await press(page, "Undo upgrade");
    await press(page, "Switch to 1.0.0");
    await page.getByText("com.example/greeter 1.0.0").waitFor();
    assertNoComplaints(page, "upgrading");
  });

  test("a user requests an entry, and an administrator fills in its form", async () => {
    const page = await loggedIn(browser, node);
    const { key } = await node.send("POST", "/api/v1/keys", { name: "sales", role: "user" });
    const user = await loggedIn(browser, node, {}, key);
    await visit(user, "/registry/catalog?search=friendly+greetings");
    await press(user, "Request com.example/private");
    await user.getByLabel("What do you need the server for?").fill("for customers");
    await press(user, "Request");
    await user.getByText("pending").waitFor();
    assertNoComplaints(user, "requesting");

    await visit(page, "/registry/catalog");
    await press(page, "Review com.example/private");
    await page.getByLabel("API_TOKEN").fill("token-5f1c9a7e");
    await assertAccessibleOnAllScreens(page, "catalog-install");
    await press(page, "Install");
    await page.waitForURL(/servers\/private\/tools/);
    assert.equal((await node.get("/api/v1/secrets")).total, 1);
    await user.reload();
    await user.getByText("approved").waitFor();
  });

  test("a refused path is offered, allowed and removed", async () => {
    const page = await loggedIn(browser, node);
    const file = join(node.folder, "notes.txt");
    writeFileSync(file, "content");
    const read = async () => (await node.send("POST", "/api/v1/servers/own/tools/read/call", { arguments: { target: file } })).result.isError;
    await visit(page, "/registry");
    await press(page, "Add server");
    await page.getByRole("textbox", { name: "Command" }).fill(`python3 ${join(SERVERS, "reaching.py")}`);
    await page.getByLabel("Name", { exact: true }).fill("own");
    await page.getByLabel("Run in a sandbox").check();
    await press(page, "Add");
    await page.getByText("network namespace").waitFor();
    assert.equal(await read(), true);
    await page.getByRole("region", { name: "Refused by the sandbox" }).waitFor();
    await assertAccessibleOnAllScreens(page, "sandbox");
    await press(page, `Allow: Read ${file}`);
    await press(page, "Allow");
    await page.getByRole("list", { name: "Permissions" }).getByText(file).waitFor();
    assert.equal(await read(), false);
    await press(page, "Edit");
    await page.getByLabel("Paths to read", { exact: true }).fill("");
    await press(page, "Save");
    await page.getByText("No paths or hosts are allowed.").waitFor();
    assert.equal(await read(), true);
  });
});
