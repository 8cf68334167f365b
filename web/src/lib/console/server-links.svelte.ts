import { knownServers } from "$lib/access/known";
import { polled } from "$lib/polled.svelte";
import { serverHref } from "./addresses";
import { cluster } from "./cluster.svelte";

/** For a component: the page of a server, if the person can open it. A call may name a server that is removed, made up or hidden. */
export function serverLinks(): (name: string) => string | undefined {
  const known = polled(() => null, knownServers);
  return (name) => (cluster.servers.has(name) || known.data?.includes(name) ? serverHref(name) : undefined);
}
