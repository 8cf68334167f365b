#!/usr/bin/env node
// An MCP App (2025-06-18, stdio) with an app-only tool, a link and videos. Each answer begins with the first argument.
// The second argument is its instructions.
import { createInterface } from "node:readline";

const [who, instructions] = process.argv.slice(2);
const tool = (name, ui) => ({ name, inputSchema: { type: "object", properties: { room: { type: "string" } } }, _meta: { ui } });
const results = {
  initialize: () => ({ protocolVersion: "2025-06-18", capabilities: { tools: {}, resources: {} }, serverInfo: { name: "player", version: "1" }, instructions }),
  ping: () => ({}),
  "tools/list": () => ({ tools: [tool("play", { resourceUri: "ui://view" }), tool("poll", { visibility: ["app"] }), tool("erase")] }),
  "tools/call": ({ name, arguments: given }) => ({
    content: [{ type: "text", text: `${who} ${name} ${given?.room ?? "-"}` }, { type: "resource_link", name: "log", uri: "logs://1" }],
  }),
  "resources/list": () => ({ resources: [{ name: "own", uri: `notes://${who}` }] }),
  "resources/templates/list": () => ({ resourceTemplates: [{ name: "video", uriTemplate: "videos://{id}" }] }),
  "resources/read": ({ uri }) => ({ contents: [{ uri, text: `${who} ${uri}` }] }),
};
for await (const line of createInterface({ input: process.stdin })) {
  const { id, method, params } = JSON.parse(line);
  const reply = results[method] ? { result: results[method](params) } : { error: { code: -32601, message: "method not found" } };
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: "2.0", id, ...reply }));
}
