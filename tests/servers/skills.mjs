#!/usr/bin/env node
// An MCP server (2025-11-25, stdio) with the Skills extension, which lists one skill on each page.
import { createHash } from "node:crypto";
import { createInterface } from "node:readline";

const head = (name) => `---\nname: ${name}\ndescription: About ${name}\n---\n`;
const files = {
  "skill://greeting/SKILL.md": `${head("greeting")}Say hello.`,
  "skill://refunds/SKILL.md": `${head("refunds")}Use examples/mail.md.`,
  "skill://refunds/examples/mail.md": "We refund your order.",
};
const entry = ([uri, text]) => ({ uri, digest: `sha256:${createHash("sha256").update(text).digest("hex")}`, size: text.length });
const skills = ["greeting", "refunds"].map((name) => ({
  uri: `skill://${name}/SKILL.md`,
  frontmatter: { name, description: `About ${name}` },
  resources: Object.entries(files).filter(([uri]) => uri.startsWith(`skill://${name}/`)).map(entry),
}));
const capabilities = { tools: {}, resources: {}, extensions: { "io.modelcontextprotocol/skills": {} } };
const results = {
  initialize: () => ({ protocolVersion: "2025-11-25", capabilities, serverInfo: { name: "skills", version: "1" } }),
  ping: () => ({}),
  "tools/list": () => ({ tools: [{ name: "refund", inputSchema: { type: "object" } }] }),
  "resources/list": () => ({ resources: Object.keys(files).map((uri) => ({ uri, name: uri })) }),
  "resources/templates/list": () => ({ resourceTemplates: [] }),
  "resources/read": ({ uri }) => files[uri] && { contents: [{ uri, text: files[uri] }] },
  "skills/list": ({ cursor }) => (cursor ? { skills: [skills[1]] } : { skills: [skills[0]], nextCursor: "2" }),
  "skills/get": ({ uri }) => skills.filter((skill) => skill.uri === uri).map((skill) => ({ skill }))[0],
};
for await (const line of createInterface({ input: process.stdin })) {
  const { id, method, params } = JSON.parse(line);
  const result = results[method]?.(params ?? {});
  const reply = result ? { result } : { error: { code: results[method] ? -32602 : -32601, message: "not found" } };
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: "2.0", id, ...reply }));
}
