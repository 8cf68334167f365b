// Measures how fast the browser draws the map of 12 nodes with 500 servers and traffic. Checks no limit.
// One node serves the page, and the two responses that the map reads are generated: twelve nodes would take the browser's processors.
// With TROUPE_SCREENSHOTS=1, it saves the map in both themes and widths.
import { resolve } from "node:path";
import { launch } from "./support/chromium.js";
import { TroupeNode } from "./support/node.js";

const NODES = 12;
const SERVERS = 500;
const WATCH_MS = 10_000;
const TOPICS = ["billing", "crm", "docs", "mail", "orders", "search", "stock", "tickets", "travel", "wiki"];

/** Runs in the page. */
async function framesPerSecond(ms) {
  const began = performance.now();
  let frames = 0;
  while ((await new Promise(requestAnimationFrame)) - began < ms) frames++;
  return Math.round((frames * 1000) / ms);
}

const ids = Array.from({ length: NODES }, (_, number) => `${number}`.padStart(26, "0"));
const servers = Array.from({ length: SERVERS }, (_, number) => ({
  name: `${TOPICS[number % TOPICS.length]}-${Math.floor(number / TOPICS.length) + 1}`,
  is_process: number % 25 !== 24,
  nodes: number % 25 === 24 ? [] : [ids[number % NODES]],
}));

function overview() {
  const figures = { uptime_ms: performance.now(), cpu_seconds: performance.now() / 10_000, memory_bytes: 2e8, sessions: 40, conversations: 0, actors: 100 };
  return {
    nodes: ids.map((id, number) => ({ id, name: `node-${number + 1}`, state: "up", is_leader: number === 0, is_self: number === 0, figures })),
    servers: servers.map(({ name, nodes }, number) => ({ name, status: "online", is_failing: number % 170 === 100, node: nodes[0] })),
    warnings: [],
  };
}

/** Each node receives calls for a fifth of the servers, and the numbers change with every response. One link is cut. */
function map() {
  const linksOf = (own) => ids.filter((node) => node !== own).map((node) => ({ node, is_up: ![own, node].every((id) => [ids[5], ids[10]].includes(id)), round_trip_us: 900 }));
  const callsOf = (rank, receiver) => Math.ceil((900 + ((rank * 7 + receiver * 5) % NODES) * 60 + (Date.now() % 20)) / (rank + 4));
  return {
    nodes: ids.map((id, number) => ({ id, is_voter: number < 5, zone: `zone-${"abc"[number % 3]}`, report: { links: linksOf(id), personal_connections: {}, internal_actors: 80, internal_problems: 0 } })),
    servers,
    traffic: ids.flatMap((node, receiver) => servers.slice(0, SERVERS / 5).map(({ name }, rank) => ({ node, server: name, calls: callsOf(rank, receiver), failed: 0 }))),
    other_calls: 0,
    traffic_since: new Date(Date.now() - 60_000).toISOString(),
  };
}

const node = await TroupeNode.start();
let browser;
try {
  browser = await launch();
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  await page.route("**/api/v1/overview", (route) => route.fulfill({ json: overview() }));
  await page.route("**/api/v1/cluster/map", (route) => route.fulfill({ json: map() }));
  await page.goto(await node.loginLink());
  await page.getByRole("link", { name: "Console" }).click();
  // The table draws no picture, and shows what the machine allows.
  for (const [view, shown] of [["?view=table", "table"], ["", "[data-link]"], ["?mark=node:node-6", "[data-flow]"]]) {
    await page.goto(`${node.base}/#/console/actors${view}`);
    await page.locator(shown).first().waitFor({ state: "attached" });
    console.log(`console/actors${view} with ${NODES} nodes and ${SERVERS} servers: ${await page.evaluate(framesPerSecond, WATCH_MS)} frames/s`);
  }
  for (const width of process.env.TROUPE_SCREENSHOTS ? [1440, 390] : []) {
    for (const colorScheme of ["light", "dark"]) {
      await page.setViewportSize({ width, height: 1_400 });
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: resolve(import.meta.dirname, `../screenshots/${colorScheme}-${width}-map-twelve-nodes.png`) });
    }
  }
} finally {
  await browser?.close();
  await node.stop();
}
