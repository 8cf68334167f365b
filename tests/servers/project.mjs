// An MCP server (2025-06-18, stdio) as the program of a deployed project. Its tools show what it and its build get.
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";

const tools = {
  caller: (params) => JSON.stringify(params._meta?.["troupe/caller"] ?? null),
  read: (params) => readFileSync(params.arguments.path, "utf8"),
  variables: () => JSON.stringify(process.env),
};
const results = {
  initialize: () => ({ protocolVersion: "2025-06-18", capabilities: { tools: {} }, serverInfo: { name: "project", version: "1" } }),
  ping: () => ({}),
  "tools/list": () => ({ tools: Object.keys(tools).map((name) => ({ name, inputSchema: { type: "object" } })) }),
  "tools/call": (params) => ({ content: [{ type: "text", text: tools[params.name](params) }] }),
};
for await (const line of createInterface({ input: process.stdin })) {
  const { id, method, params } = JSON.parse(line);
  const reply = results[method] ? { result: results[method](params) } : { error: { code: -32601, message: "method not found" } };
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: "2.0", id, ...reply }));
}
