<script lang="ts">
  // The status of the cluster, on top of every page of an operator.
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";
  import { cluster } from "$lib/console/cluster.svelte";
  import { plural } from "$lib/format";
  import { statusOf } from "$lib/registry";
  import OldData from "./OldData.svelte";

  let { onsearch }: { onsearch: () => void } = $props();

  $effect(() => cluster.watch());

  const nodesUp = $derived(cluster.nodes.filter(({ state }) => state !== "down").length);
  const broken = $derived([...cluster.servers.values()].filter((server) => ["offline", "failing"].includes(statusOf(server))).length);
</script>

<section aria-label="Cluster status" class="bg-surface border-line text-muted flex min-h-10 shrink-0 flex-wrap items-center gap-x-4 border-b px-4 text-xs">
  {#if cluster.isOld}
    <OldData />
  {:else if cluster.data && !cluster.error}
    <span class="text-ink hidden font-mono font-semibold sm:inline" title="The node that serves this page">{cluster.self?.name}</span>
    <a href="#/console/nodes" class="hover:text-ink py-1 tabular-nums">nodes <b class={["font-semibold", nodesUp < cluster.nodes.length ? "text-bad" : "text-ok"]}>{nodesUp}</b>/{cluster.nodes.length}</a>
    {#if broken > 0}<a href="#/registry" class="text-bad py-1 font-medium hover:underline">{plural(broken, "server fails", "servers fail")}</a>{/if}
    {#if cluster.warnings.length > 0}
      <a href="#/console" class="text-warn flex items-center gap-1.5 py-1 font-medium hover:underline"><TriangleAlert class="size-3.5" aria-hidden="true" />{plural(cluster.warnings.length, "warning")}</a>
    {/if}
  {:else if cluster.error}
    <span class="text-bad">{cluster.error.message}</span>
  {/if}
  <button type="button" class="btn btn-quiet btn-small ml-auto" aria-keyshortcuts="Control+K" onclick={onsearch}>Go to<kbd class="chip hidden md:inline-flex" aria-hidden="true">Ctrl K</kbd></button>
</section>
