// Measures the console of three nodes with 10,000 actors: bytes and frames per second, and how soon a failover appears. Checks no limit.
import { launch } from "./support/chromium.js";
import { eventually, servers, TroupeNode } from "./support/node.js";

const ACTORS = 10_000;
const AT_ONCE = 50;
const WATCH_MS = 10_000;
const KILLS = 6;
const PAGES = ["console", "console/calls", "console/nodes", "console/actors", "console/actors?view=table", "console/actors?view=tree", "console/events"];

/** Runs in the page, which scrolls meanwhile. */
async function framesPerSecond(ms) {
  const [content, began] = [document.querySelector("[aria-label='Page content']"), performance.now()];
  let frames = 0;
  while ((await new Promise(requestAnimationFrame)) - began < ms) content.scrollTop = (++frames * 4) % 400;
  return Math.round((frames * 1000) / ms);
}

async function open(browser, node) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  await page.goto(await node.loginLink());
  await page.getByRole("link", { name: "Console" }).click();
  await page.getByRole("region", { name: "Latest events" }).getByRole("link").nth(1).waitFor();
  return page;
}

const nodes = [];
let browser;
try {
  browser = await launch();
  await TroupeNode.startCluster(nodes, { TROUPE_CONVERSATION_ACTIVE_MAX: `${ACTORS}` });
  for (let number = 0; number < 10; number++) await nodes[0].addServer(`server-${number}`, servers.troubled);

  for (let kill = 0; kill < KILLS; kill++) {
    const [victim, other] = [nodes[kill % 3], nodes[(kill + 1) % 3]];
    const page = await open(browser, other);
    await page.goto(`${other.base}/#/console/events?kind=failover`);
    const { is_leader } = (await other.get("/api/v1/cluster")).members.find(({ name }) => name === victim.name);
    await victim.kill();
    const killedAt = Date.now();
    await page.waitForFunction((name) => document.querySelector("main ol p")?.textContent.startsWith(`${name} failed`), victim.name);
    console.log(`From the kill of a ${is_leader ? "leader" : "follower"} to the event on the page: ${Date.now() - killedAt} ms`);
    await eventually("the report", 120_000, async () => (await other.get("/api/v1/events?kind=failover")).items[0].failover.is_complete);
    await Promise.all([page.close(), victim.spawn()]);
  }

  const chat = async (_, number) => {
    const node = nodes[number % 3];
    const { key } = await node.send("POST", "/api/v1/keys", { name: `person-${number}`, role: "user" });
    const person = Object.assign(Object.create(node), { key });
    for (let count = 0; count < ACTORS / AT_ONCE; count++) {
      const { id } = await person.send("POST", "/api/v1/conversations", {});
      await person.send("POST", `/api/v1/conversations/${id}/messages`, { text: "hello" });
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, chat));
  const call = await nodes[1].mcp(nodes[1].key);
  for (let number = 0; number < 200; number++) await call(`server-${number % 10}__list_invoices`, { all: number % 10 === 0 });

  const page = await open(browser, nodes[0]);
  const network = await page.context().newCDPSession(page);
  const bytes = { sent: 0, unpacked: 0 };
  network.on("Network.loadingFinished", ({ encodedDataLength }) => (bytes.sent += encodedDataLength));
  network.on("Network.dataReceived", ({ dataLength }) => (bytes.unpacked += dataLength));
  network.on("Network.webSocketFrameReceived", ({ response }) => Object.keys(bytes).forEach((key) => (bytes[key] += response.payloadData.length)));
  await network.send("Network.enable");
  for (const address of PAGES) {
    await page.goto(`${nodes[0].base}/#/${address}`);
    Object.assign(bytes, { sent: 0, unpacked: 0 });
    const frames = await page.evaluate(framesPerSecond, WATCH_MS);
    const [sent, unpacked] = Object.values(bytes).map((count) => (count / WATCH_MS).toFixed(1));
    console.log(`${address}: ${sent} kB/s (${unpacked} kB/s unpacked), ${frames} frames/s, ${(await nodes[0].get("/api/v1/actors/summary")).matching} actors`);
  }
} finally {
  await browser?.close();
  await Promise.all(nodes.map((node) => node.stop()));
}
