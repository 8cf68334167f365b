// A real `troupe` process with real MCP servers, started for one test file.
import { AssertionError } from "node:assert";
import { execFile, spawn } from "node:child_process";
import { existsSync, mkdtempSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";

const TESTS = resolve(import.meta.dirname, "../..");
/** What `tests/setup` fetched. */
export const CACHE = join(TESTS, ".cache");
export const BINARY = process.env.TROUPE_BIN ?? join(TESTS, "../target/debug/troupe");
const READY_WITHIN_MS = 60_000;
const ONLINE_WITHIN_MS = 120_000;
const SETTLED_WITHIN_MS = 60_000;
/** Below the ports that the system assigns, and above those of the Rust tests. */
const PORTS = { first: 31_000, count: 1_000, perFile: 20 };
/** On a busy machine, a slow server must not count as degraded. */
const PATIENT = { TROUPE_HEALTH_SLOW_FROM_MS: "60000", TROUPE_HEALTH_PROBE_TIMEOUT_MS: "60000" };

/** The command lines of the real servers that tests/setup fetched. */
export const servers = {
  time: [join(CACHE, "pypi/bin/mcp-server-time"), "--local-timezone", "UTC"],
  everything: [join(CACHE, "npm/node_modules/.bin/mcp-server-everything"), "stdio"],
  troubled: [join(CACHE, "pypi/bin/python"), join(TESTS, "servers/troubled.py")],
  office: ["node", join(TESTS, "servers/office.mjs"), join(CACHE, "npm")],
  team: ["node", join(TESTS, "servers/team.mjs"), join(CACHE, "npm")],
  studio: ["node", join(TESTS, "servers/studio.mjs"), join(CACHE, "npm")],
};

/** Calls `look` until it returns a truthy value. The timeout error names the awaited condition. */
export async function eventually(what, withinMs, look) {
  const started = Date.now();
  const end = started + withinMs;
  for (;;) {
    const found = await look();
    if (found) return found;
    if (Date.now() > end) throw new Error(`${what}: not within ${withinMs} ms`);
    // The pause grows with the time waited, so that waiting leaves the processor to others.
    await pause(Math.min(20 + (Date.now() - started) / 16, 100));
  }
}

/** Repeats the assertions in `check` until they hold, for state that the page or the node updates later. Throws the last failure. */
export async function assertEventually(check, withinMs = SETTLED_WITHIN_MS) {
  const end = Date.now() + withinMs;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (!(error instanceof AssertionError) || Date.now() > end) throw error;
    }
    await pause(100);
  }
}

/** A server on this port, or null if the port is in use. */
function listen(port) {
  const server = createServer().unref();
  return new Promise((resolved) => server.once("error", () => resolved(null)).listen(port, "127.0.0.1", () => resolved(server)));
}

/** Test files run side by side. A file owns a block of ports as long as it listens on the first port of that block. */
async function* ownPorts() {
  for (let first = PORTS.first; first < PORTS.first + PORTS.count; first += PORTS.perFile) {
    if (await listen(first)) yield* Array.from({ length: PORTS.perFile - 1 }, (_, index) => first + 1 + index);
  }
}
const ports = ownPorts();

/** A port that stays free until the test uses it, and while a node is down. */
export async function freePort() {
  for (;;) {
    const { value: port, done } = await ports.next();
    if (done) throw new Error(`all ${PORTS.count} ports from ${PORTS.first} are in use`);
    const server = await listen(port);
    if (server) return new Promise((closed) => server.close(() => closed(port)));
  }
}

/** Where photographs are. */
export const PICTURES = join(CACHE, "pictures");

/** The reason why `tests/setup` skipped a part, such as `speech`; false if the part is installed. In CI a skipped part is an error. */
export function whyAbsent(part) {
  const note = join(CACHE, "skipped", part);
  const reason = existsSync(note) && `${part}: ${readFileSync(note, "utf8").trim()}`;
  if (reason && process.env.CI === "true") throw new Error(`CI must not skip ${reason}`);
  return reason;
}

export class TroupeNode {
  static start(...argv) {
    return TroupeNode.#start(null, argv);
  }

  /** A node with the models that tests/setup fetched. */
  static startWithModels(...argv) {
    return TroupeNode.#start(join(CACHE, "models"), argv);
  }

  /** A node with further environment variables, which `settings` derives from the address of the node and its cluster port. */
  static startWith(settings, ...argv) {
    return TroupeNode.#start(null, argv, settings);
  }

  /** The nodes alpha, beta and gamma, once all of them vote. `nodes` gets each at once, so that it can be stopped after a failure. */
  static async startCluster(nodes, settings) {
    for (const name of ["alpha", "beta", "gamma"]) {
      const invitation = nodes.length > 0 ? ["--join", (await nodes[0].cli("node", "invite")).join] : [];
      nodes.push(Object.assign(await TroupeNode.startWith(() => settings, "--name", name, ...invitation), { name }));
    }
    await eventually("three voters", SETTLED_WITHIN_MS, async () => (await nodes[0].get("/api/v1/cluster")).log.voters === 3);
  }

  static async #start(models, argv, settings = () => ({})) {
    const node = new TroupeNode();
    node.clusterPort = await freePort();
    node.argv = ["--cluster-listen", `127.0.0.1:${node.clusterPort}`, ...argv];
    node.folder = mkdtempSync(join(tmpdir(), "troupe-browser-"));
    node.data = join(node.folder, "data");
    node.models = models ?? join(node.folder, "no-models");
    node.port = await freePort();
    node.base = `http://127.0.0.1:${node.port}`;
    node.settings = await settings(node.base, node.clusterPort);
    await node.spawn();
    // So that a test about something else need not share each of its servers. `reserveNewServers` undoes it.
    if (!argv.includes("--join")) await node.send("PUT", "/api/v1/access/default", { closed: false });
    return node;
  }

  /** Starts the process on the data folder, at first or again, and waits until it is ready. */
  async spawn() {
    const log = openSync(join(this.folder, "node.log"), "a");
    mkdirSync(this.models, { recursive: true });
    const argv = ["up", "--listen", `127.0.0.1:${this.port}`, "--data", this.data, ...this.argv];
    const env = { ...PATIENT, ...process.env, TROUPE_MODELS: this.models, ...this.settings };
    this.process = spawn(BINARY, argv, { stdio: ["ignore", log, log], env });
    let ended = null;
    this.ended = new Promise((resolved) => this.process.once("exit", (code) => resolved((ended = code ?? "a signal"))));
    await eventually("the node ready", READY_WITHIN_MS, async () => {
      if (ended !== null) throw new Error(`the node ended with ${ended}:\n${this.log()}`);
      return fetch(`${this.base}/readyz`).then((answer) => answer.ok, () => false);
    });
    this.key = readFileSync(join(this.data, "admin.key"), "utf8").trim();
  }

  log() {
    return readFileSync(join(this.folder, "node.log"), "utf8");
  }

  /** Leaves new servers to administrators, as a new cluster does. */
  reserveNewServers() {
    return this.send("PUT", "/api/v1/access/default", { closed: true, admins: true });
  }

  /** Runs a troupe command against this node; returns its JSON output. */
  async cli(...argv) {
    const own = argv.includes("--") ? argv.indexOf("--") : argv.length;
    const line = [...argv.slice(0, own), "--json", "--data", this.data, ...argv.slice(own)];
    const { stdout } = await promisify(execFile)(BINARY, line);
    return JSON.parse(stdout);
  }

  get(path) {
    return this.send("GET", path);
  }

  /** A request of the administrator; returns the JSON of the response. */
  async send(method, path, body) {
    const headers = { authorization: `Bearer ${this.key}`, "content-type": "application/json" };
    const answer = await fetch(`${this.base}${path}`, { method, headers, body: JSON.stringify(body) });
    if (!answer.ok) throw new Error(`${path}: ${answer.status} ${await answer.text()}`);
    return answer.status === 204 ? null : answer.json();
  }

  /** Registers a server by the command line and waits until it is online. */
  async addServer(name, command, ...options) {
    await this.cli("server", "add", name, ...options, "--", ...command);
    await eventually(`server ${name} online`, ONLINE_WITHIN_MS, async () => {
      const { status } = await this.get(`/api/v1/servers/${name}`);
      return status === "online";
    });
  }

  /** Opens an MCP session. Returns a function that calls a tool in it, at this node or another one, and returns the response's text. */
  async mcp(key) {
    const headers = { authorization: `Bearer ${key}`, "content-type": "application/json", accept: "application/json, text/event-stream" };
    const post = ({ base }, message) => fetch(`${base}/mcp`, { method: "POST", headers, body: JSON.stringify({ jsonrpc: "2.0", ...message }) });
    const params = { protocolVersion: "2025-06-18", capabilities: {}, clientInfo: { name: "test", version: "1" } };
    let id = 0;
    headers["mcp-session-id"] = (await post(this, { id, method: "initialize", params })).headers.get("mcp-session-id");
    await post(this, { method: "notifications/initialized" });
    const call = async (name, values = {}, node = this) => (await post(node, { id: ++id, method: "tools/call", params: { name, arguments: values } })).text();
    /** Gives up the session's calls, as a client does after its timeout. */
    call.cancelAll = async () => {
      for (let requestId = 1; requestId <= id; requestId++) await post(this, { method: "notifications/cancelled", params: { requestId, reason: "timeout" } });
    };
    return call;
  }

  /** A login link, as the administrator makes one. */
  async loginLink() {
    return (await this.send("POST", "/api/v1/login-link", {})).url;
  }

  async kill() {
    this.process.kill("SIGKILL");
    await this.ended;
  }

  async stop() {
    this.process.kill("SIGTERM");
    const late = setTimeout(() => this.process.kill("SIGKILL"), 30_000);
    await this.ended;
    clearTimeout(late);
    rmSync(this.folder, { recursive: true, force: true });
  }
}
