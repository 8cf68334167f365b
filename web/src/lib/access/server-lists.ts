// "Only these servers": deny rules with `except_servers`. Pure.
import type { AccessRule, NewAccessRule, Role } from "../types";

/** No list covers this server. */
export const BUILTIN_SERVER = "troupe";

/** The servers that are left, or `null` for all. */
export type ChosenServers = string[] | null;

const isInForce = ({ expires_at }: AccessRule) => expires_at == null || Date.parse(expires_at) > Date.now();

/** The list that a new one for this caller replaces: the oldest that names nobody else. */
export function storedList(rules: readonly AccessRule[], caller: string): AccessRule | undefined {
  return rules.find((rule) => rule.except_servers && rule.callers.every((named) => named === caller));
}

/** The same, but a list that has expired counts as none. */
export function ownList(rules: readonly AccessRule[], caller: string): AccessRule | undefined {
  const list = storedList(rules, caller);
  return list && isInForce(list) ? list : undefined;
}

/** The lists in force that name one of these callers. */
export function listsFor(rules: readonly AccessRule[], callers: readonly string[]): AccessRule[] {
  const named = new Set(callers);
  return rules.filter((rule) => rule.except_servers && isInForce(rule) && rule.callers.some((caller) => named.has(caller)));
}

/** The callers of rules that a user is. */
export function callersOfUser(name: string, role: Role, groups: readonly string[]): string[] {
  return ["everyone", `user:${name}`, `role:${role}`, ...groups.map((group) => `group:${group}`)];
}

/** The rule that leaves a caller these servers. It keeps the end of the list that it replaces. */
export function listRule(caller: string, servers: string[], replaced?: AccessRule): NewAccessRule {
  return { effect: "deny", callers: [caller], servers: ["*"], except_servers: servers, ...(replaced?.expires_at && { expires_at: replaced.expires_at }) };
}

export function differsFrom(list: AccessRule | undefined, chosen: ChosenServers): boolean {
  return JSON.stringify(list?.except_servers?.toSorted() ?? null) !== JSON.stringify(chosen?.toSorted() ?? null);
}

/** A list in words, such as "only wiki". */
export function listText(servers: readonly string[]): string {
  return servers.length === 0 ? "no server" : `only ${servers.join(", ")}`;
}
