// Access rules as text. Pure.
import type { EarlierRead, NewAccessRule, ToolAnnotation } from "../types";
import type { Known } from "./known";

export const ANNOTATIONS: Record<ToolAnnotation, string> = {
  read_only: "read-only",
  destructive: "destructive",
  idempotent: "idempotent",
  open_world: "open world",
};

/** All callers that a rule can name. */
export function callersOf(known: Known): string[] {
  const named = (kind: string, names: string[]) => names.map((name) => `${kind}:${name}`);
  const roles = named("role", ["user", "operator", "admin"]);
  return ["everyone", ...named("group", known.groups), ...named("user", known.users), ...roles, ...named("key", known.keys)];
}

/** The servers and tools of a rule, such as "shop: delete_*". */
export function coverageText({ servers, tools = [] }: NewAccessRule): string {
  const names = servers.map((server) => (server === "*" ? "all servers" : server)).join(", ");
  return tools.length === 0 ? names : `${names}: ${tools.join(", ")}`;
}

/** Who approves the calls for which a rule requires approval. */
export function approversText({ approvers = [], in_person }: Partial<NewAccessRule>, separator = ", "): string {
  const names = approvers.map((approver) => (approver === "caller" ? "the caller" : approver));
  return `${names.join(separator) || "administrators"}${in_person ? " (in person)" : ""}`;
}

/** What else must be true of a call, such as "only read-only tools; if arguments.amount > 100". */
export function conditionText({ annotations = [], after = [], condition }: NewAccessRule): string {
  const marks = annotations.map((annotation) => ANNOTATIONS[annotation]).join(" or ");
  return [marks && `only ${marks} tools`, after.length > 0 && `after reading from ${after.join(" or ")}`, condition && `if ${condition}`].filter(Boolean).join("; ");
}

/** What a caller has received, such as "a result of read_file on drive". */
export function readText({ server, tool }: EarlierRead): string {
  if (!server) return "data of unknown origin";
  if (tool) return `a result of ${tool} on ${server}`;
  return server === "troupe" ? "a document or the screen" : `data from ${server}`;
}

/** A time as the value of a `datetime-local` field. */
export function localTime(time: string | null | undefined): string {
  if (time == null) return "";
  const at = new Date(time);
  return new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}
