<script lang="ts">
  // Warnings in the node's order, which is by harm: all of them, or those about a server, clients or a node.
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import { cluster } from "$lib/console/cluster.svelte";
  import type { Attention } from "$lib/types";
  import Loading from "../../components/Loading.svelte";
  import WarningItem from "./WarningItem.svelte";

  let { server, clients, node }: { server?: string; clients?: string[]; node?: string } = $props();

  const SHOWN_MIN = 6;
  let showsAll = $state(false);

  const isAll = $derived(!server && !clients && !node);
  const warnings = $derived([...cluster.warnings, ...cluster.notes].filter(isMeant));
  /** No error is folded away. */
  const shown = $derived(showsAll ? warnings : warnings.slice(0, Math.max(SHOWN_MIN, warnings.findLastIndex(({ severity }) => severity === "error") + 1)));

  function isMeant(warning: Attention): boolean {
    if (isAll) return warning.severity !== "info" || warning.scope !== "client";
    if (clients) return clients.some((name) => name === warning.client || warning.clients?.includes(name));
    return node ? warning.node === node : warning.subject === server;
  }
</script>

{#if warnings.length > 0}
  <section aria-label="Needs attention" class="panel">
    <h2 class="sr-only">Needs attention</h2>
    <ul class="divide-line divide-y">
      {#each shown as warning, index (index)}<WarningItem {warning} />{/each}
    </ul>
    {#if shown.length < warnings.length}<button type="button" class="btn btn-quiet btn-small m-2" onclick={() => (showsAll = true)}>Show {warnings.length - shown.length} less urgent</button>{/if}
  </section>
{:else if isAll && !cluster.data}
  <Loading />
{:else if isAll}
  <p class="panel text-muted flex items-center gap-2 px-4 py-3 text-sm">{#if cluster.isOld}Warnings are unknown, because the node does not respond.{:else}<CircleCheck class="text-ok size-4" aria-hidden="true" />No warnings.{/if}</p>
{/if}
