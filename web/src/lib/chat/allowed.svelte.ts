// The tools without annotations that the person has allowed in all chats.
import { del, get, put, withQuery } from "$lib/api";
import { Resource } from "$lib/resource.svelte";
import type { AllowedTool, Page } from "$lib/types";

const PATH = "/allowed-tools";

export const allowedForGood = new Resource<AllowedTool[]>();

export function loadAllowed(): Promise<void> {
  return allowedForGood.load(async (signal) => (await get<Page<AllowedTool>>(PATH, undefined, { signal })).items);
}

export async function allowForGood(tools: AllowedTool[]): Promise<void> {
  try {
    for (const tool of tools) await put(PATH, tool);
  } finally {
    void loadAllowed();
  }
}

export async function revokeForGood({ server, tool }: AllowedTool): Promise<void> {
  try {
    await del(withQuery(PATH, { server, tool }));
  } finally {
    await loadAllowed();
  }
}
