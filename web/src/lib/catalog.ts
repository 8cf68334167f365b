// The API of catalogues.
import { type CallOptions, del, get, path, post, put, withQuery } from "./api";
import type { Catalog, CatalogEntry, CatalogEntryDetail, Install, InstallRequest, NewCatalog, OutdatedServer, Page, ServerDetail, Upgrade, UpgradeReport } from "./types";

export const OFFICIAL_REGISTRY = "https://registry.modelcontextprotocol.io";
export const CATALOG_PAGE = "#/registry/catalog";

export type EntryChoice = { name: string; catalog: string; version?: string; via?: string };

const entryPath = ({ name, ...query }: EntryChoice, tail = "") => withQuery(path`/catalog-entries/${name}` + tail, query);

export const catalogs = {
  list: (options?: CallOptions) => get<Catalog[]>("/catalogs", undefined, options),
  add: (name: string, source: NewCatalog) => put<Catalog>(path`/catalogs/${name}`, source),
  refresh: (name: string) => post<Catalog>(path`/catalogs/${name}/refresh`),
  remove: (name: string) => del<void>(path`/catalogs/${name}`),
  search: (search: string, cursor: string, options?: CallOptions) => get<Page<CatalogEntry>>("/catalog-entries", { search, cursor, limit: 30 }, options),
  entry: (choice: EntryChoice, options?: CallOptions) => get<CatalogEntryDetail>(entryPath(choice), undefined, options),
  install: (choice: EntryChoice, install: Install) => post<ServerDetail>(entryPath(choice, "/install"), install),
  request: (choice: EntryChoice, reason: string) => post<InstallRequest>(entryPath(choice, "/requests"), { reason }),
  reject: (choice: EntryChoice) => del<void>(entryPath(choice, "/requests")),
  requests: (options?: CallOptions) => get<Page<InstallRequest>>("/catalog-requests", undefined, options),
  outdated: (options?: CallOptions) => get<OutdatedServer[]>("/catalog-upgrades", undefined, options),
  upgrade: (server: string, upgrade: Upgrade) => post<UpgradeReport>(path`/servers/${server}/upgrade`, upgrade),
};

/** The values that were entered. An empty field keeps its default. */
export function entered(values: Record<string, string>): Record<string, string> {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value));
}
