// Addresses of the console's pages, and the filter that they share.
import { type Query, withQuery } from "$lib/api";
import { param } from "$lib/query";

export const CONDITIONS = { server: "Server", tool: "Tool", client: "Client", node: "Node", outcome: "Outcome" } as const;
export const PERIODS_S = { "15m": 900, "1h": 3_600, "6h": 21_600, "24h": 86_400, "7d": 604_800 } as const;

/** The filter in the address, as `GET /call-history` takes it. A period is one of the names above, or seconds. */
export function filter() {
  const period_s = PERIODS_S[param("period") as keyof typeof PERIODS_S] ?? (Number(param("period")) || PERIODS_S["15m"]);
  return { server: param("server"), tool: param("tool"), client: param("client"), node: param("node"), outcome: param("outcome"), until: param("until"), period_s };
}

/** The conditions of a request: the outcome "failed" stands for two. */
export function withFailed<T extends { outcome?: string }>(query: T) {
  return query.outcome === "failed" ? { ...query, outcome: undefined, failed: "true" } : query;
}

/** A tab with the current filter. */
export function tabHref(tab: string, changes: Query = {}): string {
  const { period_s: _, ...conditions } = filter();
  return withQuery(tab ? `#/console/${tab}` : "#/console", { ...conditions, period: param("period"), ...changes });
}

export function periodBetween(fromMs: number, toMs: number): Query {
  return { period: Math.min(PERIODS_S["7d"], Math.max(1, Math.round((toMs - fromMs) / 1000))), until: new Date(toMs).toISOString() };
}

/** The shortest period that includes a time: a warning lasts longer than the default period. */
export function periodSince(at: string | null | undefined): string {
  const ageS = at ? (Date.now() - Date.parse(at)) / 1000 : 0;
  return Object.entries(PERIODS_S).find(([, seconds]) => seconds > ageS)?.[0] ?? "7d";
}

export function serverHref(name: string): string {
  return `#/registry/servers/${encodeURIComponent(name)}`;
}

/** The page of a node, or the list of nodes if the name is empty. */
export function nodeHref(name: string): string {
  return name ? `#/console/nodes/${name}` : "#/console/nodes";
}

/** The page of an actor, by its path: after a node's restart, its number is another actor's. */
export function actorHref(actor: string, node: string | null | undefined): string {
  return `#/console/actors/${encodeURIComponent(actor)}${node ? `@${node}` : ""}`;
}

/** The reverse. A path may contain `@`, too. */
export function actorOf(id: string): { actor: string; node: string | undefined } {
  const [, actor = id, node] = id.match(/^(.*)@([0-9A-Z]{26})$/) ?? [];
  return { actor, node };
}

/** The page of a user, or of a key or account as calls name it. */
export function clientHref(name: string): string {
  return `#/access/clients/${encodeURIComponent(name)}`;
}

export function callHref(id: string): string {
  return `#/console/calls/${id}`;
}

export function callsHref(conditions: Query): string {
  return withQuery("#/console/calls", conditions);
}
