import { untrack } from "svelte";
import { replace, router } from "svelte-spa-router";

/** Replaces the address, unless the browser has just left the page: the router hears of a followed link a moment later. */
export async function redirect(address: string): Promise<void> {
  const route = location.hash.startsWith("#/") ? location.hash.slice(1).split("?")[0] : "/";
  if (route === untrack(() => router.location)) await replace(address);
}
