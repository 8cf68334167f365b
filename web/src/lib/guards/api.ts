// The API of guards and of tools whose definition has changed.
import { readAll } from "../access/api";
import { type CallOptions, path, post } from "../api";
import type { Guard, SecretInfo, ToolAcceptance, ToolChange } from "../types";

export const guards = {
  list: (options?: CallOptions) => readAll<Guard>("/guards", options),
  /** The names of all secrets, for the signatures of webhooks. */
  secrets: async (options?: CallOptions) => (await readAll<SecretInfo>("/secrets", options)).map(({ name }) => name),
};

export const toolChanges = {
  list: (options?: CallOptions) => readAll<ToolChange>("/tools/changes", options),
  accept: ({ server, tool, digest }: ToolChange) => post<ToolChange>(path`/servers/${server}/tools/${tool}/accept`, { digest } satisfies ToolAcceptance),
};
