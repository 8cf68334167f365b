// Real MCP clients that know an address and no key. Each function starts one and returns it when it is connected.
// `consent` gets the address that the client wants opened, and returns the address at which the browser arrived.
import { spawn } from "node:child_process";
import { on, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { CACHE, freePort } from "./node.js";

const SCRIPTS = join(import.meta.dirname, "../../clients");
const LIFETIME_MS_MAX = 240_000;

/** A program that runs in a temporary home folder until the test ends. */
function start(context, program, ...argv) {
  const home = mkdtempSync(join(tmpdir(), "troupe-client-"));
  // Without the variables of a desktop, xdg-open runs BROWSER, and `true` opens nothing.
  const env = { PATH: process.env.PATH, HOME: home, MCP_REMOTE_CONFIG_DIR: home, BROWSER: "true" };
  const child = spawn(program, argv, { env, timeout: LIFETIME_MS_MAX, killSignal: "SIGKILL" });
  const ended = once(child, "close");
  let log = "";
  child.stderr.on("data", (chunk) => (log += chunk));
  const stop = async () => {
    child.kill("SIGKILL");
    await ended;
    rmSync(home, { recursive: true, force: true });
  };
  context.after(stop);
  const linesOf = (input) => {
    const lines = on(createInterface({ input }), "line", { close: ["close"] });
    return async () => {
      const { value, done } = await lines.next();
      if (done) throw new Error(`${argv[0]} ended:\n${log}`);
      return value[0];
    };
  };
  const readLine = linesOf(child.stdout);
  return { stop, write: (line) => child.stdin.write(`${line}\n`), read: async () => JSON.parse(await readLine()), readLog: linesOf(child.stderr) };
}

async function connectScript({ write, read, stop }, consent) {
  write(await consent((await read()).open));
  const { tools } = await read();
  const call = (name) => {
    write(name);
    return read();
  };
  return { tools, call, stop };
}

export function typescript(context, url, redirectUri, consent) {
  return connectScript(start(context, process.execPath, join(SCRIPTS, "oauth.mjs"), join(CACHE, "npm"), url, redirectUri), consent);
}

export function python(context, url, redirectUri, consent) {
  return connectScript(start(context, join(CACHE, "pypi/bin/python"), join(SCRIPTS, "python_oauth.py"), url, redirectUri), consent);
}

/** mcp-remote listens for the browser itself. */
export async function mcpRemote(context, url, _redirectUri, consent) {
  const { write, read, readLog, stop } = start(context, process.execPath, join(CACHE, "npm/node_modules/.bin/mcp-remote"), url, await freePort());
  let lastId = 0;
  const request = async (method, params) => {
    const id = ++lastId;
    write(JSON.stringify({ jsonrpc: "2.0", id, method, params }));
    for (;;) {
      const message = await read();
      if (message.id === id) return message.result ?? message;
    }
  };
  while (!(await readLog()).includes("Please authorize this client"));
  await consent(await readLog());
  await request("initialize", { protocolVersion: "2025-11-25", capabilities: {}, clientInfo: { name: "test", version: "1" } });
  write(JSON.stringify({ jsonrpc: "2.0", method: "notifications/initialized" }));
  const { tools } = await request("tools/list", {});
  return { tools: tools.map((tool) => tool.name), call: (name) => request("tools/call", { name, arguments: {} }), stop };
}
