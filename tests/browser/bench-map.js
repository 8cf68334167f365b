// Measures the map of 12 nodes with 500 servers and traffic: frames and bytes per second. Checks no limit.
// With TROUPE_SCREENSHOTS=1, it saves the map in both themes and widths.
import { resolve } from "node:path";
import { launch } from "./support/chromium.js";
import { eventually, TroupeNode } from "./support/node.js";

const NODES = 12;
const SERVERS = 500;
const CALLED = 40;
const WATCH_MS = 10_000;
const TOPICS = ["billing", "crm", "docs", "mail", "orders", "search", "stock", "tickets", "travel", "wiki"];
/** Answers every request with an empty result. Five hundred real servers would measure the machine's memory. */
const SERVER = String.raw`s/.*"id":\("[^"]*"\|[0-9]*\).*/{"jsonrpc":"2.0","id":\1,"result":{"protocolVersion":"2025-06-18","capabilities":{"tools":{}},"serverInfo":{"name":"s","version":"1"},"tools":[{"name":"read","inputSchema":{"type":"object"}}],"content":[]}}/p`;

/** Runs in the page. */
async function framesPerSecond(ms) {
  const began = performance.now();
  let frames = 0;
  while ((await new Promise(requestAnimationFrame)) - began < ms) frames++;
  return Math.round((frames * 1000) / ms);
}

const nameOf = (number) => `${TOPICS[number % TOPICS.length]}-${Math.floor(number / TOPICS.length) + 1}`;
const nodes = [];
let browser;
try {
  for (let number = 1; number <= NODES; number++) {
    const invitation = nodes.length > 0 ? ["--join", (await nodes[0].cli("node", "invite")).join] : [];
    nodes.push(await TroupeNode.start("--name", `node-${number}`, "--zone", `zone-${"abc"[number % 3]}`, ...invitation));
  }
  await eventually("all nodes up", 300_000, async () => (await nodes[0].get("/api/v1/cluster")).members.every(({ state }) => state === "up"));
  const mcpServers = Object.fromEntries(Array.from({ length: SERVERS }, (_, number) => [nameOf(number), { command: "sed", args: ["-un", SERVER] }]));
  await nodes[0].send("POST", "/api/v1/servers/import", { content: JSON.stringify({ mcpServers }) });
  await eventually("all servers online", 900_000, async () => (await nodes[0].get("/api/v1/overview")).servers.filter(({ status }) => status === "online").length === SERVERS);

  browser = await launch();
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  await page.goto(await nodes[0].loginLink());
  await page.getByRole("link", { name: "Console" }).click();
  const network = await page.context().newCDPSession(page);
  let bytes = 0;
  network.on("Network.loadingFinished", ({ encodedDataLength }) => (bytes += encodedDataLength));
  await network.send("Network.enable");
  for (let number = 0; number < CALLED * 5; number++) {
    const server = Math.floor(number ** 2 / (CALLED * 25));
    await nodes[(server * 5) % NODES].send("POST", `/api/v1/servers/${nameOf(server)}/tools/read/call`, { arguments: {} });
  }
  // The table draws no picture, and shows what the machine allows.
  for (const [view, shown] of [["?view=table", "table"], ["", "[data-flow]"]]) {
    await page.goto(`${nodes[0].base}/#/console/actors${view}`);
    await page.locator(shown).first().waitFor({ state: "attached" });
    bytes = 0;
    const frames = await page.evaluate(framesPerSecond, WATCH_MS);
    console.log(`console/actors${view} with ${NODES} nodes and ${SERVERS} servers: ${frames} frames/s, ${(bytes / WATCH_MS).toFixed(1)} kB/s`);
  }
  for (const width of process.env.TROUPE_SCREENSHOTS ? [1440, 390] : []) {
    for (const colorScheme of ["light", "dark"]) {
      await page.setViewportSize({ width, height: 900 });
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: resolve(import.meta.dirname, `../screenshots/${colorScheme}-${width}-map-twelve-nodes.png`) });
    }
  }
} finally {
  await browser?.close();
  await Promise.all(nodes.map((node) => node.kill().then(() => node.stop())));
}
