// The browser as an MCP client of its own node: requests of the revision 2026-07-28, each of which stands alone. Who
// asks is known by the session's cookie, as everywhere.
import { here } from "./address";
import { type CallOptions, NO_RESPONSE, ProblemError } from "./api";
import type { McpResource, Prompt, ResourceTemplate, Tool } from "./mcp";
import type { CallToolResponse } from "./types";

const REVISION = "2026-07-28";
/** A list that goes on after so many pages is not read to its end. */
const PAGES_MAX = 50;

type Params = Record<string, unknown>;
type Reply = { result?: Record<string, unknown>; error?: { code: number; message: string } };

export class McpEndpoint {
  constructor(readonly path: string) {}

  tools = (options?: CallOptions) => this.#list<Tool>("tools/list", "tools", options);
  resources = (options?: CallOptions) => this.#list<McpResource>("resources/list", "resources", options);
  templates = (options?: CallOptions) => this.#list<ResourceTemplate>("resources/templates/list", "resourceTemplates", options);
  prompts = (options?: CallOptions) => this.#list<Prompt>("prompts/list", "prompts", options);

  call = (tool: string, args: unknown, options?: CallOptions, schema?: unknown) =>
    this.#request("tools/call", { name: tool, arguments: args }, { "mcp-name": tool, ...mirrored(schema, args) }, options);
  read = (uri: string, options?: CallOptions) => this.#request("resources/read", { uri }, { "mcp-name": uri }, options);
  prompt = (prompt: string, args: unknown, options?: CallOptions) =>
    this.#request("prompts/get", { name: prompt, arguments: args }, { "mcp-name": prompt }, options);

  async #list<T>(method: string, member: string, options?: CallOptions): Promise<T[]> {
    const items: T[] = [];
    let cursor: string | undefined;
    for (let page = 0; page < PAGES_MAX; page++) {
      const { result } = await this.#request(method, cursor === undefined ? {} : { cursor }, {}, options);
      const { [member]: found, nextCursor } = (result ?? {}) as Record<string, unknown>;
      if (Array.isArray(found)) items.push(...(found as T[]));
      if (typeof nextCursor !== "string") break;
      cursor = nextCursor;
    }
    return items;
  }

  async #request(method: string, params: Params, named: Record<string, string>, options?: CallOptions): Promise<CallToolResponse> {
    const _meta = {
      "io.modelcontextprotocol/protocolVersion": REVISION,
      "io.modelcontextprotocol/clientInfo": { name: "troupe-ui", version: "1" },
      "io.modelcontextprotocol/clientCapabilities": {},
    };
    const headers: Record<string, string> = { accept: "application/json", "content-type": "application/json", "mcp-protocol-version": REVISION, "mcp-method": method };
    for (const [name, value] of Object.entries(named)) headers[name] = headerValue(value);
    const started = performance.now();
    let response: Response;
    try {
      const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params: { ...params, _meta } });
      response = await fetch(here(this.path), { method: "POST", headers, body, signal: options?.signal, credentials: "same-origin" });
    } catch (error) {
      if (options?.signal?.aborted) throw error;
      throw new ProblemError(0, NO_RESPONSE);
    }
    const correlation_id = response.headers.get("x-correlation-id");
    const reply = (await response.json().catch(() => ({}))) as Reply & { detail?: string };
    if (reply.result === undefined) {
      const message = reply.error?.message ?? reply.detail ?? `${response.status} ${response.statusText}`.trim();
      throw new ProblemError(response.status, message, undefined, correlation_id ?? undefined);
    }
    return { result: reply.result, correlation_id, duration_ms: performance.now() - started };
  }
}

/** What a header can carry as it is; anything else in Base64, as the revision says. */
export function headerValue(text: string): string {
  const isPlain = /^[\x20-\x7e]*$/.test(text) && text.trim() === text && !(text.startsWith("=?base64?") && text.endsWith("?="));
  if (isPlain) return text;
  const bytes = new TextEncoder().encode(text);
  return `=?base64?${btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""))}?=`;
}

/** The headers that repeat arguments whose schema asks for it (`x-mcp-header`). */
export function mirrored(schema: unknown, args: unknown): Record<string, string> {
  const headers: Record<string, string> = {};
  const visit = (schema: unknown, value: unknown) => {
    const properties = isObject(schema) && isObject(schema.properties) ? schema.properties : {};
    if (!isObject(value)) return;
    for (const [name, property] of Object.entries(properties)) {
      const given = value[name];
      if (!isObject(property) || given == null) continue;
      if (typeof property["x-mcp-header"] === "string" && typeof given !== "object") headers[`mcp-param-${property["x-mcp-header"].toLowerCase()}`] = String(given);
      visit(property, given);
    }
  };
  visit(schema, args);
  return headers;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
