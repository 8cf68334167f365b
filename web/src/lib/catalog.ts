// The API of catalogues.
import { type CallOptions, del, get, path, post, withQuery } from "./api";
import { CLOSED, permissionsOf } from "./sandbox";
import type { Catalog, CatalogEntry, CatalogEntryDetail, Install, InstallRequest, OutdatedServer, Page, ServerDetail, Upgrade, UpgradeReport, VersionCheck } from "./types";

export const OFFICIAL_REGISTRY = "https://registry.modelcontextprotocol.io";
export const BUILTIN_CATALOG = "builtin";
export const CATALOG_PAGE = "#/registry/catalog";

export type EntryChoice = { name: string; catalog: string; version?: string; via?: string };

/** An empty search lists the built-in entries first, and this many results include all of them. */
const BUILTIN_ENTRIES_MAX = 100;

const entryPath = ({ name, ...query }: EntryChoice & { share?: string }, tail = "") => withQuery(path`/catalog-entries/${name}` + tail, query);

export const catalogs = {
  list: (options?: CallOptions) => get<Catalog[]>("/catalogs", undefined, options),
  refresh: (name: string) => post<Catalog>(path`/catalogs/${name}/refresh`),
  search: (search: string, cursor: string, options?: CallOptions) => get<Page<CatalogEntry>>("/catalog-entries", { search, cursor, limit: 30 }, options),
  entry: (choice: EntryChoice, options?: CallOptions) => get<CatalogEntryDetail>(entryPath(choice), undefined, options),
  install: (choice: EntryChoice, install: Install, callers: string[] = []) => post<ServerDetail>(entryPath({ ...choice, share: callers.join() }, "/install"), install),
  request: (choice: EntryChoice, reason: string) => post<InstallRequest>(entryPath(choice, "/requests"), { reason }),
  reject: (choice: EntryChoice) => del<void>(entryPath(choice, "/requests")),
  requests: (options?: CallOptions) => get<Page<InstallRequest>>("/catalog-requests", undefined, options),
  outdated: (options?: CallOptions) => get<OutdatedServer[]>("/catalog-upgrades", undefined, options),
  checkVersions: () => post<VersionCheck>("/catalog-upgrades"),
  upgrade: (server: string, upgrade: Upgrade) => post<UpgradeReport>(path`/servers/${server}/upgrade`, upgrade),
};

/** The categories of the built-in catalogue. */
export async function readCategories(options?: CallOptions): Promise<string[]> {
  const { items } = await get<Page<CatalogEntry>>("/catalog-entries", { limit: BUILTIN_ENTRIES_MAX }, options);
  return [...new Set(items.flatMap(({ recipe }) => recipe?.category || []))].sort();
}

/** The domain in the name of an entry: `example.com` for `com.example/weather`. Names below `io.github` belong to accounts there. */
export function publisherOf(name: string): string {
  const namespace = name.replace(/\/.*/, "");
  const account = namespace.match(/^io\.github\.(.+)$/)?.[1];
  return account ? `${account} on GitHub` : namespace.split(".").reverse().join(".");
}

export function advertisedTools({ manifest }: CatalogEntryDetail): string[] {
  // A registry can put any JSON here.
  const tools = manifest._meta?.["troupe.registry/advertised-tools"];
  return Array.isArray(tools) ? tools.map((tool) => tool?.name).filter((name) => typeof name === "string") : [];
}

/** Whether the installation needs no decision: it asks for no value, grants no permission, and has no warning. */
export function installsAtOnce({ setup, recipe, status, installed_as }: CatalogEntryDetail): boolean {
  if (!setup || status !== "active" || installed_as.length > 0) return false;
  if (setup.via !== "remote" && !setup.has_sandbox) return false;
  if (permissionsOf(recipe?.permissions ?? CLOSED).length > 0) return false;
  return !setup.inputs.some((input) => input.is_required || (input.permission && input.default !== null));
}

/** The values that were entered. An empty field keeps its default. */
export function entered(values: Record<string, string>): Record<string, string> {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value));
}
