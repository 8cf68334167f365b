#!/usr/bin/env node
// An MCP server (2025-06-18, stdio) that registries.py publishes on npm. Version 2 has another tool, and version 3 does not start.
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";

const beside = (name) => readFileSync(new URL(name, import.meta.url), "utf8");
const { version } = JSON.parse(beside("package.json"));
if (version === "3.0.0") throw new Error("this version is broken");

const tools = {
  greet: () => `${process.env.GREETING ?? "Hello"} from ${version}`,
  token: () => process.env.API_TOKEN ?? "",
  installation: () => beside("installation.json"),
  ...(version !== "1.0.0" && { part: () => "Goodbye" }),
};
const results = {
  initialize: () => ({ protocolVersion: "2025-06-18", capabilities: { tools: {} }, serverInfo: { name: "greeter", version } }),
  ping: () => ({}),
  "tools/list": () => ({ tools: Object.keys(tools).map((name) => ({ name, inputSchema: { type: "object" }, annotations: { readOnlyHint: true } })) }),
  "tools/call": ({ name }) => ({ content: [{ type: "text", text: tools[name]() }] }),
};
for await (const line of createInterface({ input: process.stdin })) {
  const { id, method, params } = JSON.parse(line);
  const reply = results[method] ? { result: results[method](params) } : { error: { code: -32601, message: "method not found" } };
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: "2.0", id, ...reply }));
}
