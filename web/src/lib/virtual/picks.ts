// What there is to choose from for a virtual server: things of the servers that are up.
import { type CallOptions, get } from "../api";
import { McpEndpoint } from "../mcp-client";
import { schemaOfPrompt } from "../offers";
import { registry } from "../registry";
import type { Page, ServerSummary, ToolListing, VirtualKind } from "../types";
import type { Own } from "./draft";

export type Pick = { kind: VirtualKind; server: string; name: string; own: Own };
export type Picks = { items: Pick[]; total: number; silent: string[] };

/** As many are shown; who wants others searches. */
const SHOWN_MAX = 50;
/** As many servers are on one page of the API. */
export const SERVERS_MAX = 500;
/** As many servers are asked for their resources or prompts at once; who wants others names one. */
const ASKED_MAX = 24;
/** What a server must offer for things of a kind. */
const CAPABILITY: Record<VirtualKind, string> = { tool: "tools", resource: "resources", resource_template: "resources", prompt: "prompts" };

export function offersKind(server: ServerSummary, kind: VirtualKind): boolean {
  return server.enabled && server.capabilities.includes(CAPABILITY[kind]);
}

/** Tools are found by the node among all that it knows; for other things the servers themselves are asked. */
export async function findPicks(kind: VirtualKind, server: string, search: string, servers: ServerSummary[], options: CallOptions): Promise<Picks> {
  if (kind === "tool") {
    const found = await get<Page<ToolListing>>("/tools", { search, server, limit: SHOWN_MAX }, options);
    const items = found.items.map((tool) => ({ kind, server: tool.server, name: tool.tool, own: { title: tool.title ?? null, description: tool.description, schema: tool.input_schema } }));
    return { items, total: found.total, silent: [] };
  }
  const asked = servers.filter((other) => (server === "" || other.name === server) && offersKind(other, kind)).slice(0, ASKED_MAX);
  const answers = await Promise.allSettled(asked.map((other) => thingsOf(other.name, kind, options)));
  options.signal?.throwIfAborted();
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const fits = ({ server, name, own }: Pick) => {
    const text = `${server} ${name} ${own.title ?? ""} ${own.description}`.toLowerCase();
    return words.every((word) => text.includes(word));
  };
  const items = answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : [])).filter(fits);
  const silent = asked.filter((_, index) => answers[index]?.status === "rejected").map((other) => other.name);
  return { items: items.slice(0, SHOWN_MAX), total: items.length, silent };
}

/** Which servers are worth asking: those that are up, and those of which that is not known. */
export async function serversThatAnswer(): Promise<(server: string) => boolean> {
  const { items, next_cursor } = await registry.list({ limit: SERVERS_MAX });
  const status = new Map(items.map((server) => [server.name, server.status]));
  const others = next_cursor !== undefined;
  return (server) => {
    const known = status.get(server);
    return known === undefined ? others : known === "online" || known === "degraded";
  };
}

/** All things of a kind that a server has. */
export async function thingsOf(server: string, kind: VirtualKind, options: CallOptions): Promise<Pick[]> {
  const pick = (name: string, title: string | undefined, description: string | undefined, schema: unknown): Pick => ({
    kind,
    server,
    name,
    own: { title: title ?? null, description: description ?? "", schema },
  });
  switch (kind) {
    case "tool":
      return (await registry.tools(server, options)).map((tool) => pick(tool.name, tool.title ?? tool.annotations?.title, tool.description, tool.inputSchema));
    case "prompt":
      return (await registry.prompts(server, options)).map((prompt) => pick(prompt.name, prompt.title, prompt.description, schemaOfPrompt(prompt)));
    case "resource":
      return (await registry.resources(server, options)).map((resource) => pick(resource.uri, resource.title ?? resource.name, resource.description, null));
    case "resource_template": {
      const endpoint = new McpEndpoint(`/mcp/servers/${encodeURIComponent(server)}`);
      return (await endpoint.templates(options)).map((template) => pick(template.uriTemplate, template.title ?? template.name, template.description, null));
    }
  }
}
