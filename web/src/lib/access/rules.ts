// Access rules as text. Pure.
import type { EarlierRead, NewAccessRule, ServerAccess, ToolAnnotation } from "../types";
import { fits } from "./calls";
import type { Known } from "./known";
import { BUILTIN_SERVER, listText } from "./server-lists";

export const ANNOTATIONS: Record<ToolAnnotation, string> = {
  read_only: "read-only",
  not_read_only: "not read-only",
  destructive: "destructive",
  idempotent: "idempotent",
  open_world: "open world",
};

/** Who may call a server. */
export const ACCESS_TEXTS: Record<ServerAccess, string> = {
  open: "every user",
  admins: "administrators, their clients, and those whom an allow rule names",
  closed: "only those whom an allow rule names",
};

/** All callers that a rule can name. */
export function callersOf(known: Known): string[] {
  const named = (kind: string, names: string[]) => names.map((name) => `${kind}:${name}`);
  const roles = named("role", ["user", "operator", "admin"]);
  return ["everyone", ...named("group", known.groups), ...named("user", known.users), ...roles, ...named("key", known.keys)];
}

const isBare = (name: string) => !/^(everyone$|(user|group|key|role|client):)/.test(name);

function callersNamed(name: string, { users, groups, keys }: Known): string[] {
  return Object.entries({ user: users, group: groups, key: keys }).flatMap(([kind, names]) => (names.includes(name) ? `${kind}:${name}` : []));
}

/** Gives each bare name that fits exactly one user, group or key its prefix. */
export function withPrefixes(callers: readonly string[], known: Known): string[] {
  const prefixed = callers.map((name) => {
    const [fitting, other] = isBare(name) ? callersNamed(name, known) : [];
    return fitting && !other ? fitting : name;
  });
  return [...new Set(prefixed)];
}

/** What is wrong with the first name that is still bare. */
export function bareNameProblem(callers: readonly string[], known: Known): string | undefined {
  const name = callers.find(isBare);
  if (name === undefined) return undefined;
  const fitting = callersNamed(name, known);
  if (fitting.length > 1) return `“${name}” fits several callers. Enter ${fitting.join(" or ")}.`;
  return `“${name}” fits no user, group or key that you can list. Check the name, or enter user:${name}, group:${name} or key:${name}.`;
}

export function isAbout({ servers, except_servers }: NewAccessRule, server: string): boolean {
  if (except_servers && (server === BUILTIN_SERVER || except_servers.includes(server))) return false;
  return servers.some((pattern) => fits(pattern, server));
}

/** A rule in one line, such as "deny everyone at shop" or "user:kim may use only wiki". */
export function ruleText(rule: NewAccessRule): string {
  const callers = rule.callers.join(", ");
  return rule.except_servers ? `${callers} may use ${listText(rule.except_servers)}` : `${rule.effect} ${callers} at ${coverageText(rule)}`;
}

/** The servers and tools of a rule, such as "shop: delete_*". */
export function coverageText({ servers, except_servers, tools = [] }: NewAccessRule): string {
  if (except_servers?.length) return `all servers except ${except_servers.join(", ")}`;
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
  const tools = annotations.includes("not_read_only") ? `only tools that are ${marks}` : `only ${marks} tools`;
  return [marks && tools, after.length > 0 && `after reading from ${after.join(" or ")}`, condition && `if ${condition}`].filter(Boolean).join("; ");
}

/** What a caller has received, such as "a result of read_file on drive". */
export function readText({ server, tool }: EarlierRead): string {
  if (!server) return "data of unknown origin";
  if (tool) return `a result of ${tool} on ${server}`;
  return server === "troupe" ? "a document or the screen" : `data from ${server}`;
}

/** What a form can change of a rule. Empty fields are left out, so that equal rules have equal fields. */
export function ruleFields(rule: NewAccessRule): NewAccessRule {
  const { effect, callers, servers, except_servers, tools, annotations, approvers, in_person, after, expires_at } = rule;
  const optional = Object.entries({ tools, annotations, approvers, in_person, after, condition: rule.condition?.trim(), note: rule.note?.trim(), expires_at });
  const filled = optional.filter(([, value]) => (Array.isArray(value) ? value.length > 0 : value));
  return { effect, callers, servers, ...(except_servers && { except_servers }), ...Object.fromEntries(filled) };
}

/** A time as the value of a `datetime-local` field. */
export function localTime(time: string | null | undefined): string {
  if (time == null) return "";
  const at = new Date(time);
  return new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}
