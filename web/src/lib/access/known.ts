// Existing names for the completion of form fields. A list that cannot be read completes nothing.
import { type CallOptions, get } from "../api";
import { registry } from "../registry";
import { session } from "../session.svelte";
import type { Page, ToolListing } from "../types";
import { virtualServers } from "../virtual/api";
import { groups, keys, users } from "./api";
import { splitToolName } from "./names";

const SERVERS_MAX = 500;
const TOOLS_MAX = 20;

export type Known = { users: string[]; groups: string[]; keys: string[]; servers: string[] };
export const NOTHING_KNOWN: Known = { users: [], groups: [], keys: [], servers: [] };

async function namesOf(list: Promise<{ name: string }[]>): Promise<string[]> {
  return list.then((items) => items.map(({ name }) => name)).catch(() => []);
}

/** Only administrators and auditors can list users, groups and the keys of others. */
export async function readKnown(): Promise<Known> {
  const servers = knownServers();
  if (!session.readsRecords) return { ...NOTHING_KNOWN, servers: await servers };
  const lists = await Promise.all([...[users.list(), groups.list(), keys.list()].map(namesOf), servers]);
  const [userNames = [], groupNames = [], keyNames = [], serverNames = []] = lists;
  return { users: userNames, groups: groupNames, keys: keyNames, servers: serverNames };
}

export async function knownServers(): Promise<string[]> {
  return namesOf(registry.list({ sort: "name", limit: SERVERS_MAX }).then(({ items }) => items));
}

export async function knownVirtualServers(): Promise<string[]> {
  return namesOf(virtualServers.list().then(({ items }) => items));
}

/** Tools that match the beginning of a name, as `server__tool`. */
export async function findToolNames(text: string, options?: CallOptions): Promise<string[]> {
  const { server, tool } = splitToolName(text);
  const query = tool === undefined ? { search: server } : { server, search: tool.replace(/\*$/, "") };
  const found = await get<Page<ToolListing>>("/tools", { ...query, limit: TOOLS_MAX }, options).catch(() => null);
  return (found?.items ?? []).map((listing) => `${listing.server}__${listing.tool}`);
}

/** Names of the tools of these servers, without the server. */
export async function toolsOfServers(servers: readonly string[]): Promise<string[]> {
  const lists = servers.filter((server) => !server.includes("*")).map((server) => namesOf(registry.tools(server)));
  return [...new Set((await Promise.all(lists)).flat())].sort();
}
