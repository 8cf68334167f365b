// The API of servers and secrets: paths and types in one place.
import { here } from "./address";
import { type CallOptions, get, path, post, withQuery } from "./api";
import { type ChangeRequest, write } from "./changes/write";
import type { McpResource, Prompt, Tool } from "./mcp";
import type { CallToolResponse, Era, FormerDefinition, HealthHistory, LogLine, McpGeneration, ServerLoginStarted, ServerLoginState, NewServer, Page, ServerDetail, SecretInfo, ServerMove, ServerPatch, ServerPlacement, ServerSummary, Sharing, StartProgress, StartStep, TestReport } from "./types";

export type ServerListQuery = { search?: string; status?: string; failing?: string; sort?: string; limit?: number; cursor?: string };

/** Only ends a hang: the node has its own start timeout. */
export const START_MS_MAX = 3_600_000;

/** The node takes back a command or URL with which a working server does not start. */
export function checkedPatch(name: string, body: ServerPatch): ChangeRequest {
  return { method: "PATCH", path: path`/servers/${name}`, query: { wait_ms: START_MS_MAX }, body };
}

export const registry = {
  list: (query: ServerListQuery, options?: CallOptions) => get<Page<ServerSummary>>("/servers", query, options),
  detail: (name: string, options?: CallOptions) => get<ServerDetail>(path`/servers/${name}`, undefined, options),
  add: (server: NewServer, callers: string[]) => post<ServerDetail>(withQuery("/servers", { share: callers.join() }), server),
  former: (name: string, options?: CallOptions) => get<FormerDefinition | null>(path`/servers/${name}/former`, undefined, options),
  move: (name: string, move: ServerMove) => post<ServerPlacement>(path`/servers/${name}/move`, move),
  test: (server: NewServer, options?: CallOptions) => post<TestReport>("/servers/test", server, options),
  probe: (name: string) => post<unknown>(path`/servers/${name}/probe`),
  login: (name: string, options?: CallOptions) => get<ServerLoginState>(path`/servers/${name}/oauth`, undefined, options),
  logIn: (name: string) => post<ServerLoginStarted>(path`/servers/${name}/oauth/start`, { origin: here("/") }),
  change: (name: string, action: string, body: ServerPatch) => write<ServerDetail>({ subject: `server ${name}`, action, request: { method: "PATCH", path: path`/servers/${name}`, body } }),
  setSecret: (name: string, value: string, isNew = false) =>
    write<SecretInfo>({ subject: `secret ${name}`, request: { method: "PUT", path: path`/secrets/${name}`, body: { value } }, isNew, preview: false }),
  tools: async (name: string, options?: CallOptions) => itemsOf<Tool>(await get(path`/servers/${name}/tools`, undefined, options), "tools"),
  resources: async (name: string, options?: CallOptions) => itemsOf<McpResource>(await get(path`/servers/${name}/resources`, undefined, options), "resources"),
  prompts: async (name: string, options?: CallOptions) => itemsOf<Prompt>(await get(path`/servers/${name}/prompts`, undefined, options), "prompts"),
  log: async (name: string, options?: CallOptions) => itemsOf<LogLine>(await get(path`/servers/${name}/log`, undefined, options), "lines"),
  history: (name: string, options?: CallOptions) => get<HealthHistory>(path`/servers/${name}/health`, undefined, options),
  call: (name: string, tool: string, args: unknown, options?: CallOptions) =>
    post<CallToolResponse>(path`/servers/${name}/tools/${tool}/call`, { arguments: args }, options),
  read: (name: string, uri: string, options?: CallOptions) => post<CallToolResponse>(path`/servers/${name}/resources/read`, { uri }, options),
  prompt: (name: string, prompt: string, args: unknown, options?: CallOptions) =>
    post<CallToolResponse>(path`/servers/${name}/prompts/${prompt}/get`, { arguments: args }, options),
};

/** Descriptions of who shares a connection or process of a server. */
export const SHARING: Record<Sharing, string> = {
  shared: "Shared by everyone",
  per_principal: "One per caller",
  per_session: "One per window or session",
};

/** Descriptions of the generation of MCP in which a server is called. */
export const GENERATIONS: Record<McpGeneration, string> = {
  auto: "Automatic",
  legacy: "Legacy (up to 2025-11-25)",
  modern: "Modern (2026-07-28)",
};

/** The sharing that someone has chosen for a server; empty for the default. */
export function sharingOf({ operation }: ServerDetail): Sharing | "" {
  return operation.sharing ?? (operation.sharing_chosen ? "shared" : "");
}

const START_STEPS: Record<StartStep, string> = {
  waiting_to_install: "Waiting for other installations",
  installing_packages: "Installing packages",
  starting: "Starting",
};

/** The progress of a server's start, such as "Installing packages, 40 s". */
export function startText({ step, since }: StartProgress, now: number): string {
  const elapsedS = Math.max(0, Math.floor((now - Date.parse(since)) / 1000));
  return `${START_STEPS[step]}, ${elapsedS} s`;
}

/** The one state of a server. An online server whose process is stopped until the next call is idle. */
export function statusOf({ status, is_failing, idle }: Pick<ServerSummary, "status" | "is_failing" | "idle">): string {
  if (is_failing && status !== "disabled" && status !== "offline") return "failing";
  return status === "online" && idle ? "idle" : status;
}

/** The description, unless it is the one that a server gets by default. */
export function descriptionOf({ name, description }: ServerSummary): string {
  return description === `MCP server ${name}` ? "" : description;
}

/** The MCP revisions of a server's era. */
export function protocolOf(era: Era | null | undefined): string {
  return era == null ? "–" : { legacy: "2025-11-25 or older", modern: "2026-07-28" }[era];
}

/** The built-in server of every node cannot be changed or checked. */
export function isBuiltIn(server: { transport?: string | null }): boolean {
  return server.transport === "builtin";
}

/** The items of a page of Troupe's API, or of a list result of MCP. */
function itemsOf<T>(answer: unknown, key: string): T[] {
  if (Array.isArray(answer)) return answer as T[];
  const wrapped = (answer ?? {}) as Record<string, unknown>;
  const items = wrapped.items ?? wrapped[key];
  return Array.isArray(items) ? (items as T[]) : [];
}
