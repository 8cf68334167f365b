// The settings of a server as fields that can be merged, and the patch between two states of them. Pure.
import { joinCommand } from "../import/command";
import { sharingOf } from "../registry";
import { type PermissionLists, permissionListsOf } from "../sandbox";
import type { GrpcSource, ServerDetail, ServerPatch } from "../types";
import { changedFields, type FieldPath, isSame } from "./merge";

export type ServerFields = ReturnType<typeof serverFields>;

/** As in a patch, 0 and the empty text stand for the default. */
export function serverFields(server: ServerDetail) {
  const { operation } = server;
  const { transport } = operation;
  const process = transport?.type === "stdio" ? transport : undefined;
  const remote = transport?.type === "stdio" ? undefined : transport;
  return {
    title: server.title ?? "",
    description: server.description,
    labels: server.labels,
    owner: server.owner,
    calls_max: operation.calls_max ?? 0,
    sharing: sharingOf(server),
    generation: operation.generation ?? "auto",
    accounts: operation.accounts ?? "shared",
    call_timeout_ms: operation.call_timeout_ms ?? 0,
    start_timeout_ms: operation.start_timeout_ms ?? 0,
    answer_within_ms: operation.answer_within_ms ?? 0,
    tool_timeouts_ms: operation.tool_timeouts_ms ?? {},
    tool_answer_within_ms: operation.tool_answer_within_ms ?? {},
    idle_stop_ms: operation.idle_stop_ms ?? 0,
    on: operation.on ?? "",
    stateless: operation.stateless ?? false,
    only_caches: operation.only_caches ?? false,
    replicas: operation.replicas ?? 1,
    memory_bytes_max: operation.memory_bytes_max ?? 0,
    sandbox: (operation.sandbox ? permissionListsOf(operation.sandbox) : null) as PermissionLists | null,
    type: transport?.type,
    command: process ? [process.command, ...(process.args ?? [])] : [],
    cwd: process?.cwd ?? "",
    env: process?.env ?? {},
    url: (remote?.type === "openapi" ? remote.base_url : remote?.url) ?? "",
    headers: remote?.headers ?? {},
    security: (remote?.type === "openapi" && remote.security) || {},
    /** The new source of a gRPC service's methods. */
    methods: null as Omit<GrpcSource, "url"> | null,
  };
}

export const SERVER_LABELS: Partial<Record<keyof ServerFields, string>> = {
  calls_max: "Maximum concurrent calls",
  call_timeout_ms: "Call timeout (ms)",
  start_timeout_ms: "Start timeout (ms)",
  answer_within_ms: "Answer within (ms)",
  tool_timeouts_ms: "Timeout (ms)",
  tool_answer_within_ms: "Answer time (ms)",
  idle_stop_ms: "Idle stop (ms)",
  on: "Nodes",
  memory_bytes_max: "Memory limit (bytes)",
  cwd: "Working directory",
  env: "Environment variable",
  url: "URL",
  headers: "Header",
  security: "Credential",
};

export function showServerValue([field = ""]: FieldPath, value: unknown): string | undefined {
  if (value == null) return undefined;
  if (["env", "headers", "security"].includes(field)) return "a hidden value";
  if (field === "command") return joinCommand(value as string[]) || undefined;
  return value === 0 ? "default" : undefined;
}

/** The patch that turns `present` into `wanted`. */
export function serverPatch(wanted: ServerFields, present: ServerFields): ServerPatch {
  const { type: _, command, url, methods, sharing, sandbox, env, headers, security, tool_timeouts_ms, tool_answer_within_ms, ...plain } = changedFields(present, wanted);
  const patch: ServerPatch = {
    ...plain,
    ...(sharing && { sharing }),
    ...(command && { command: command[0] ?? "", args: command.slice(1) }),
    ...(env && { env: changedEntries(present.env, env, null) }),
    ...(headers && { headers: changedEntries(present.headers, headers, null) }),
    ...(tool_timeouts_ms && { tool_timeouts_ms: changedEntries(present.tool_timeouts_ms, tool_timeouts_ms, 0) }),
    ...(tool_answer_within_ms && { tool_answer_within_ms: changedEntries(present.tool_answer_within_ms, tool_answer_within_ms, 0) }),
    ...(sandbox !== undefined && { sandbox: sandbox ? { ...sandbox, disallow: [...new Set(Object.values(present.sandbox ?? {}).flat())] } : { enabled: false } }),
  };
  if (present.type === "openapi" && (url || security)) patch.openapi = { base_url: wanted.url, security: security && changedEntries(present.security, security, null) };
  else if (present.type === "grpc" && (url || methods)) patch.grpc = { url: wanted.url, ...methods };
  else if (url) patch.url = url;
  return patch;
}

/** The entries that are new or changed, and `removed` for those that are gone. */
function changedEntries<V, R>(present: Record<string, V>, wanted: Record<string, V>, removed: R): Record<string, V | R> {
  const gone = Object.keys(present).filter((name) => !Object.hasOwn(wanted, name));
  return Object.fromEntries([...gone.map((name) => [name, removed]), ...Object.entries(wanted).filter(([name, value]) => !isSame(value, present[name]))]);
}
