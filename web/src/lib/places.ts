// Finds pages by the name of anything that the person may see.
import { get, withQuery } from "./api";
import { actorHref, serverHref } from "./console/addresses";
import { session } from "./session.svelte";
import type { ActorSummary, CallHistory, ClusterStatus, Page, Role, ToolListing, TraceSummary } from "./types";

export type Place = { kind: string; text: string; href: string };
type Found = [text: string, href: string];
type Named = Page<{ name: string }>;

const OF_A_KIND_MAX = 5;
const PAGES: Record<Role, Record<string, string>> = {
  user: { Chat: "chat", Documents: "documents", Servers: "registry", Catalogue: "registry/catalog", "Virtual servers": "registry/virtual", Approvals: "approvals", "Connect a client": "connect", "My accounts": "accounts", Manual: "manual" },
  operator: { Overview: "console", Calls: "console/calls", "Nodes and backups": "console/nodes", Actors: "console/actors", Events: "console/events", Traces: "console/actors?view=traces", "Dead letters": "console/actors?view=dead-letters" },
  admin: { Users: "access", Groups: "access/groups", "API keys": "access/keys", "Access rules": "access/rules", "Who may use what": "access/matrix", Limits: "access/limits", Guards: "access/guards", "Call records": "access/calls", "Audit log": "access/audit", Secrets: "registry/secrets", "Language models": "settings" },
};

export async function findPlaces(search: string, signal: AbortSignal): Promise<Place[]> {
  const fits = ([text]: Found) => text.toLowerCase().includes(search.toLowerCase());
  const ask = <T>(path: string, query = {}) => get<T>(path, query, { signal });
  const find = <T>(path: string) => ask<T>(path, { search, limit: OF_A_KIND_MAX });
  const named = async (path: string, href: (name: string) => string) => (await find<Named>(path)).items.map(({ name }): Found => [name, href(name)]);
  const pages = Object.entries(PAGES).flatMap(([role, pages]) => (session.may(role as Role) ? Object.entries(pages) : []));
  const sources: [kind: string, role: Role, read: () => Promise<Found[]>][] = [
    ["Server", "user", () => named("/servers", serverHref)],
    ["Node", "operator", async () => (await ask<ClusterStatus>("/cluster")).members.map(({ name }): Found => [name, `#/console/nodes/${name}`]).filter(fits)],
    ["Tool", "user", async () => (await find<Page<ToolListing>>("/tools")).items.map(({ server, tool }) => [`${server} · ${tool}`, withQuery(`${serverHref(server)}/tools`, { use: tool })])],
    ["Client", "operator", async () => (await ask<CallHistory>("/call-history", { period_s: 86_400 })).clients.map(({ name }): Found => [name, withQuery("#/console/calls", { client: name, period: "24h" })]).filter(fits)],
    ["User", "admin", () => named("/users", (name) => withQuery("#/access", { search: name }))],
    ["API key", "admin", () => named("/keys", (name) => withQuery("#/access/keys", { search: name }))],
    ["Chat", "user", async () => (await find<Page<{ id: string; title: string }>>("/conversations")).items.map(({ id, title }) => [title, `#/chat/${id}`])],
    ["Actor", "operator", async () => (await ask<ActorSummary>("/actors/summary", { search })).actors.map(({ id, path, node }) => [path, actorHref(id, node)])],
    ["Trace", "operator", async () => (await find<Page<TraceSummary>>("/traces")).items.map(({ title, correlation_id }) => [title, `#/console/traces/${correlation_id}`])],
    ["Manual", "user", async () => (await (await import("./manual/api")).searchManual(search)).map(({ title, href }) => [title, href])],
  ];
  const asked = sources.filter(([, role]) => search && session.may(role));
  const found = await Promise.all(asked.map(async ([kind, , read]) => (await read()).slice(0, OF_A_KIND_MAX).map(([text, href]) => ({ kind, text, href }))));
  const places = [...pages.filter(fits).map(([text, path]) => ({ kind: "Page", text, href: `#/${path}` })), ...found.flat()];
  // Searches also match descriptions and tools of servers; a matching name comes first.
  const rank = ({ text, href }: Place) => Number(fits([text, href])) + Number(text.toLowerCase() === search.toLowerCase());
  return places.sort((a, b) => rank(b) - rank(a));
}
