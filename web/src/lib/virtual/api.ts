// Virtual servers' part of the API.
import { type CallOptions, get, path, withQuery } from "../api";
import { session } from "../session.svelte";
import type { Page, VirtualDetail, VirtualSummary } from "../types";

/** As many as there can be on one page of the API. */
const LIST_MAX = 500;

export const virtualServers = {
  list: (search?: string, options?: CallOptions) => get<Page<VirtualSummary>>("/virtual", { search, limit: LIST_MAX }, options),
  /** For administrators: fixed values may say what others must not know. */
  detail: (name: string, options?: CallOptions) => get<VirtualDetail>(path`/virtual/${name}`, undefined, options),
};

/** Where MCP clients connect. */
export const endpointOf = (server: { path: string }) => session.addressOf(server.path);

/** The route with the configurations of clients for a virtual server. */
export const connectHref = (virtual: string) => withQuery("/connect", { virtual });
