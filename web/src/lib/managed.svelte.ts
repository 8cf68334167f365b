// The objects that `troupe apply` manages, with their sources.
import { get } from "./api";
import { session } from "./session.svelte";
import type { ManagedObject } from "./types";

/** All rows of a list share one request. */
const FRESH_MS = 2_000;
let sources = $state.raw(new Map<string, string>());
let readAt = -Infinity;

export function readSources(): void {
  if (!session.readsRules || performance.now() - readAt < FRESH_MS) return;
  readAt = performance.now();
  get<ManagedObject[]>("/setup/sources").then(
    (all) => (sources = new Map(all.map(({ table, name, source }) => [`${table}/${name}`, source]))),
    () => (readAt = -Infinity),
  );
}

export function sourceOf(table: string, name: string | null | undefined): string | undefined {
  return name && session.readsRules ? sources.get(`${table}/${name}`) : undefined;
}
