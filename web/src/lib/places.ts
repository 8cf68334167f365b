// Finds pages and actions, also by the name of anything that the person may see.
import { get, withQuery } from "./api";
import { actorHref, clientHref, serverHref } from "./console/addresses";
import { nameText } from "./console/names";
import { session } from "./session.svelte";
import type { ActorSummary, CallHistory, ClusterStatus, Page, ToolListing, TraceSummary } from "./types";

export type Place = { kind: string; text: string; href: string };
type Found = [text: string, href: string];
type Named = Page<{ name: string }>;

const OF_A_KIND_MAX = 5;
/** Many traces have the same name, so more are read than shown. */
const READ_MAX = 100;
const ALIKE_BY_NAME = ["Actor", "Trace"];

/** Who may open which pages and actions. */
function fixedPlaces(): Place[] {
  const keys = session.readsRecords ? "access/keys" : "keys";
  const all: [kind: string, isShown: boolean, paths: Record<string, string>][] = [
    ["Page", true, { Chat: "chat", Documents: "documents", Servers: "registry", Catalogue: "registry/catalog", "Virtual servers": "registry/virtual", "Find tools": "registry/tools", Approvals: "approvals", "API keys": keys, "My accounts": "accounts", "My limits": "limits", Manual: "manual" }],
    ["Page", session.may("operator"), { Overview: "console", "Nodes and backups": "console/nodes", Actors: "console/actors", Events: "console/events", "Dead letters": "console/actors?view=dead-letters" }],
    ["Page", session.watchesCalls, { Calls: "console/calls" }],
    ["Page", session.readsRules, { "Access rules": "access/rules", "Who may use what": "access/matrix" }],
    ["Page", session.readsRecords, { Users: "access", Groups: "access/groups", Limits: "access/limits", Guards: "access/guards", "Audit log": "access/audit" }],
    ["Page", session.may("admin"), { Secrets: "registry/secrets", "Language models": "settings" }],
    ["Action", true, { "Connect a client": "connect", "Create a new API key": `${keys}?add=key` }],
    ["Action", session.may("operator"), { "Drain a node, or run a failover drill": "console/nodes" }],
    ["Action", session.plans, { "Export the setup": "settings/setup", "Plan or apply setup files": "settings/setup" }],
    ["Action", session.may("admin"), { "Add a server": "registry?add=server", "Add or invite a user": "access?add=user", "Add or invite a node": "console/nodes?add=node", "Download or restore a backup": "console/nodes" }],
  ];
  return all.flatMap(([kind, isShown, paths]) => (isShown ? Object.entries(paths).map(([text, path]) => ({ kind, text, href: `#/${path}` })) : []));
}

export async function findPlaces(search: string, signal: AbortSignal): Promise<Place[]> {
  const fits = (text: string) => search.toLowerCase().split(/\s+/).every((word) => text.toLowerCase().includes(word));
  const [isOperator, readsRecords] = [session.may("operator"), session.readsRecords];
  const ask = <T>(path: string, query = {}) => get<T>(path, query, { signal });
  const find = <T>(path: string) => ask<T>(path, { search, limit: OF_A_KIND_MAX });
  const named = async (path: string, href: (name: string) => string) => (await find<Named>(path)).items.map(({ name }): Found => [name, href(name)]);
  const sources: [kind: string, isShown: boolean, read: () => Promise<Found[]>][] = [
    ["Server", true, () => named("/servers", serverHref)],
    ["Node", isOperator, async () => (await ask<ClusterStatus>("/cluster")).members.map(({ name }): Found => [name, `#/console/nodes/${name}`]).filter(([name]) => fits(name))],
    ["Tool", true, async () => (await find<Page<ToolListing>>("/tools")).items.map(({ server, tool }) => [`${server} · ${tool}`, withQuery(`${serverHref(server)}/tools`, { use: tool })])],
    ["User", readsRecords, () => named("/users", clientHref)],
    ["Client", isOperator, async () => (await ask<CallHistory>("/call-history", { period_s: 86_400 })).clients.map(({ name }): Found => [nameText(name, "client"), clientHref(name)]).filter(([name]) => fits(name))],
    ["API key", readsRecords, () => named("/keys", (name) => withQuery("#/access/keys", { search: name }))],
    ["Group", readsRecords, () => named("/groups", () => "#/access/groups")],
    ["Limit", readsRecords, () => named("/limits", (show) => withQuery("#/access/limits", { show }))],
    ["Guard", readsRecords, () => named("/guards", (show) => withQuery("#/access/guards", { show }))],
    ["Chat", true, async () => (await find<Page<{ id: string; title: string }>>("/conversations")).items.map(({ id, title }) => [title, `#/chat/${id}`])],
    ["Actor", isOperator, async () => (await ask<ActorSummary>("/actors/summary", { search })).actors.map(({ path, node }) => [path, actorHref(path, node)])],
    ["Trace", isOperator, async () => (await ask<Page<TraceSummary>>("/traces", { search, limit: READ_MAX })).items.map(({ title, correlation_id }) => [title, `#/console/traces/${correlation_id}`])],
    ["Manual", true, async () => (await (await import("./manual/api")).searchManual(search)).map(({ title, href }) => [title, href])],
  ];
  const places = fixedPlaces().filter(({ text }) => fits(text));
  const asked = sources.filter(([, isShown]) => search && isShown);
  for (const [kind, found] of await Promise.all(asked.map(async ([kind, , read]) => [kind, await read()] as const))) {
    const isListed = ([text, href]: Found) => places.some((place) => place.text === text && (place.href === href || (place.kind === kind && ALIKE_BY_NAME.includes(kind))));
    const end = places.length + OF_A_KIND_MAX;
    for (const [text, href] of found) if (places.length < end && !isListed([text, href])) places.push({ kind, text, href });
  }
  // Searches also match descriptions and tools of servers; a matching name comes first.
  const rank = ({ text }: Place) => Number(fits(text)) + Number(text.toLowerCase() === search.toLowerCase());
  return places.sort((a, b) => rank(b) - rank(a));
}
