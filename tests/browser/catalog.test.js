// From an empty node to a called tool; upgrades, permissions and requests.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, visit } from "./support/browser.js";
import { longTest } from "./support/long.js";
import { CACHE, freePort, TroupeNode, whyAbsent } from "./support/node.js";

const SERVERS = join(CACHE, "../servers");
const MEMORY = "io.github.modelcontextprotocol/memory";
const INSTALLED_WITHIN_MS = 180_000;

const press = (scope, name) => scope.getByRole("button", { name, exact: true }).click();
const entry = (name, version, environmentVariables = []) => ({
  name: `com.example/${name}`,
  description: "Sends friendly greetings",
  version,
  packages: [{ registryType: "npm", identifier: "greeter", version, transport: { type: "stdio" }, environmentVariables }],
});

describe("built-in catalogue", { skip: whyAbsent("sandbox") }, () => {
  let node;
  let browser;

  before(async () => {
    // The node inherits the environment, and with it the settings of npm.
    node = await TroupeNode.start();
    browser = await launch();
  });
  after(async () => {
    await browser?.close();
    await node?.stop();
  });

  longTest("clicks lead from an empty node to a called tool of a real server", async () => {
    const page = await loggedIn(browser, node);
    const dialog = page.getByRole("dialog");
    const { recipe } = await node.get(`/api/v1/catalog-entries/${encodeURIComponent(MEMORY)}`);
    await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Registry" }).click();
    await page.getByRole("region", { name: "Servers" }).getByRole("link", { name: "catalogue" }).click();
    await page.getByRole("navigation", { name: "Categories" }).getByRole("link", { name: recipe.category, exact: true }).click();
    await page.waitForURL(/search=/);
    await press(page, "Memory");
    await dialog.getByText("read_graph").waitFor();
    await dialog.getByText("The server keeps data in its private home folder.").waitFor();
    await dialog.getByText("Variables, arguments and permissions").click();
    await press(dialog, "Add variable");
    await dialog.getByLabel("variable name").fill("TZ");
    await dialog.getByLabel("variable value of TZ").fill("UTC");
    await dialog.getByLabel("Paths to read", { exact: true }).fill(SERVERS);
    await dialog.getByText(`Read ${SERVERS}`).waitFor();
    await assertAccessibleOnAllScreens(page, "catalog-recipe");
    await press(dialog, "Install");
    await page.waitForURL(/servers\/memory\/tools/, { timeout: INSTALLED_WITHIN_MS });
    await page.getByRole("button", { name: /read_graph/ }).click();
    await page.locator("button[aria-current]", { hasText: "read_graph" }).waitFor();
    await press(page, "Call tool");
    await page.locator("section", { has: page.getByRole("heading", { name: "Result", exact: true }) }).getByText("relations").first().waitFor();
    const { operation } = await node.get("/api/v1/servers/memory");
    assert.ok("TZ" in operation.transport.env);
    assert.deepEqual(operation.sandbox.allow_read, [SERVERS]);

    await visit(page, "/registry/catalog?search=memory");
    await press(page, "Memory");
    await dialog.getByText("Already installed as memory.").waitFor();
    assertNoComplaints(page, "installing a recipe");
  });

  test("one click grants no hosts", async () => {
    const page = await loggedIn(browser, node);
    const { items } = await node.get("/api/v1/catalog-entries?limit=100");
    const details = await Promise.all(items.map(({ name }) => node.get(`/api/v1/catalog-entries/${encodeURIComponent(name)}`)));
    const { name, recipe } = details.find(({ recipe, setup }) => recipe.permissions.allow_hosts.length > 0 && !setup.inputs.some((input) => input.is_required));
    await page.route(/\/install(\?|$)/, (route) => route.abort());
    await visit(page, `/registry/catalog?search=${encodeURIComponent(name)}`);
    await press(page, `Install ${name}`);
    await page.getByRole("dialog").getByText(`Connect to ${recipe.permissions.allow_hosts[0]}`).waitFor();
    await page.getByRole("button", { name: "Cancel" }).waitFor();
    assertNoComplaints(page, "a recipe with hosts");
  });

  test("the catalogue is removed and added again", async () => {
    const page = await loggedIn(browser, node);
    await visit(page, "/registry/catalog");
    await press(page, "Remove builtin");
    await press(page.getByRole("dialog"), "Remove");
    await page.getByText("No catalogue yet").waitFor();
    await assertAccessibleOnAllScreens(page, "catalog-empty");
    await press(page, "Add the built-in catalogue");
    await page.getByText("Built into Troupe").waitFor();
    await page.getByRole("navigation", { name: "Categories" }).waitFor();
    assertNoComplaints(page, "adding the built-in catalogue");
  });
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

  test("a registry is added, and one click installs its entry", async () => {
    const page = await loggedIn(browser, node, { route: "/console" });
    await page.getByRole("link", { name: "Add a server" }).click();
    await page.locator("input[type=search]:focus").waitFor();
    await page.getByLabel("URL of a registry").fill(base);
    await press(page, "Add catalogue");
    await page.getByRole("button", { name: "Refresh company" }).waitFor();
    await page.getByText("still reading this registry").waitFor({ state: "detached" });
    await page.getByRole("searchbox").fill("friendly greetings");
    await press(page, "Install com.example/greeter");
    await press(page, "Call tool");
    await page.getByText("Hello from 1.0.0").first().waitFor();
    assertNoComplaints(page, "installing");
  });

  longTest("an upgrade shows its changes first, and can be undone", async () => {
    const page = await loggedIn(browser, node);
    await publish({ servers: [entry("greeter", "2.0.0")] });
    await visit(page, "/registry/catalog");
    await press(page, "Refresh company");
    await page.getByRole("button", { name: "Upgrade to 2.0.0" }).waitFor();
    await node.send("POST", "/api/v1/servers", { name: "pasted", command: "npx", args: ["greeter"], enabled: false });
    await press(page, "Check packages");
    await page.getByText(/pasted: not checked, because/).waitFor();
    await assertAccessibleOnAllScreens(page, "catalog");
    await press(page, "Upgrade to 2.0.0");
    await page.getByText("Added: part").waitFor();
    await assertAccessibleOnAllScreens(page, "catalog-upgrade");
    await press(page, "Switch to 2.0.0");
    await page.getByText("greeter has version 2.0.0").waitFor();
    await visit(page, "/registry/servers/greeter");
    await press(page, "Revert");
    await press(page, "Switch to 1.0.0");
    await page.getByText("com.example/greeter 1.0.0").waitFor();
    assertNoComplaints(page, "upgrading");
  });

  longTest("a user requests an entry, and an administrator fills in its form", async () => {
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

  test("the test of a new server proposes the path in its command", async () => {
    const page = await loggedIn(browser, node);
    const file = join(CACHE, "../../README.md");
    await visit(page, "/registry");
    await press(page, "Add server");
    await page.getByRole("textbox", { name: "Command" }).fill(`python3 ${join(SERVERS, "reaching.py")} ${file}`);
    await page.getByLabel("Name", { exact: true }).fill("prices");
    await page.getByLabel("Run in a sandbox").check();
    await press(page, "Test connection");
    await press(page, "Allow and test again");
    await press(page, "Add");
    await page.getByRole("list", { name: "Permissions" }).getByText(file).waitFor();
    assertNoComplaints(page, "proposing");
  });
});
