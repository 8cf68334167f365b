// Sharing the servers that were just added.
import { toasts } from "../toasts.svelte";
import { accessRules } from "./api";

/** Adds an allow rule for each server. A failure is only reported, because the server exists by now. */
export async function shareServers(servers: readonly string[], callers: string[]): Promise<void> {
  if (callers.length === 0) return;
  for (const server of servers) {
    await accessRules.add({ effect: "allow", callers, servers: [server] }, []).catch((problem) => toasts.failed(`${server} is not shared`, problem));
  }
}
