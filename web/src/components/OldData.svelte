<script lang="ts">
  // The node of the page does not respond: the age of the data, and the way to the other nodes.
  import { router } from "svelte-spa-router";
  import { now } from "$lib/clock.svelte";
  import { cluster } from "$lib/console/cluster.svelte";
  import { duration } from "$lib/format";
  import { live } from "$lib/live.svelte";

  const MOVE_AFTER_MS = 5_000;
  let isStaying = $state(false);

  /** Behind a proxy, the page reconnects by itself, and may not reach the addresses of nodes. */
  const isDirect = $derived(cluster.self?.url === location.origin || cluster.self?.url === location.origin.replace("localhost", "127.0.0.1"));
  const others = $derived(cluster.nodes.filter(({ is_self, state, url, figures }) => !is_self && state === "up" && url && figures));
  /** Other pages may have unsaved input. */
  const next = $derived(isDirect && live.lost && !isStaying && router.location.startsWith("/console") ? others[0] : undefined);

  $effect(() => {
    const url = next?.url;
    if (!url) return;
    const timer = setTimeout(() => navigator.onLine && location.assign(pageAt(url)), MOVE_AFTER_MS);
    return () => clearTimeout(timer);
  });

  /** The session belongs to the name of the host. */
  function pageAt(url: string): string {
    return `${isDirect ? url.replace("127.0.0.1", location.hostname) : url}/#${router.location}${router.querystring ? `?${router.querystring}` : ""}`;
  }
</script>

<p class="text-warn py-1 font-medium">No response from {cluster.self?.name}. The data is {duration(Math.max(1, Math.round((now() - cluster.loadedAt) / 1000)) * 1000)} old.</p>
{#each others as { name, url } (name)}<a class="link py-1" href={pageAt(url ?? "")}>Continue at {name}</a>{/each}
{#if next}
  <span role="status">This page moves to {next.name} in a moment.</span>
  <button type="button" class="btn btn-small" onclick={() => (isStaying = true)}>Stay</button>
{/if}
